// A looping job fills every machine's disk, which etcd and the logs share. The page "The disk is full" must lead back to a healthy cluster.
import { expect, onTestFinished, test } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { orAfter } from '../../../src/client/time-limits.ts';
import { until } from '../../../src/local/wait.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { runSection } from './page.ts';

const CTL = 'kornakctl -c cluster.yml';
const VOLUME = '/var/lib/postgresql';
const FILE = clusterFile([1, 2, 3], 'databases: {shop: {owner: shop}}\nalerts: {collect_interval: 5}');
/** It also turns the lab's small reserve off. */
const ONE_DISK = `systemctl set-environment KORNAK_DISK_RESERVE=
  for dir in /var/lib/kornak-etcd /var/lib/kornak-agent /var/log/kornak; do
    mkdir -p $dir ${VOLUME}/system$dir; mount --bind ${VOLUME}/system$dir $dir
  done`;
/** What other programs do to the last free blocks. */
const TAKE_THE_REST = `install -d -m 1777 ${VOLUME}/tmp; mount --bind ${VOLUME}/tmp /tmp; cat /dev/zero >/tmp/log || true`;

test.skipIf(machinesMissing())('the runbook repairs full disks, and no row is lost', { timeout: 900_000 }, async () => {
  const lab = await SetupLab.create(3, { volumeMB: 2400 });
  onTestFinished(() => lab.remove());
  const onAll = (script: string) => Promise.all([1, 2, 3].map((node) => lab.node(node).run(script)));
  const follow = (heading: string) => runSection(lab.room, heading, {}, 'docs/troubleshoot/disk-full.md');
  const reservesExist = () =>
    until('each node has its reserve', () => onAll(`test -s ${VOLUME}/*/shop.kornak/disk-reserve`), 150_000);
  await onAll(ONE_DISK);
  const client = lab.client(await lab.apply(FILE));
  await client.startWriting();
  await reservesExist();

  // Setup needs 2 GB, which would take long to fill.
  await onAll(`fallocate --length 1000M ${VOLUME}/other-data`);
  const job = client.onPort(5000);
  await expect(
    job.sql(
      "WITH wide AS MATERIALIZED (SELECT repeat('x', 1000000) || g FROM generate_series(1, 5000) g) SELECT count(*) FROM wide",
    ),
  ).rejects.toThrow('temp_file_limit');
  await job.sql('CREATE TABLE audit (line text); ALTER TABLE audit ALTER line SET STORAGE PLAIN');
  const insert = "INSERT INTO audit SELECT repeat('x', 7900) FROM generate_series(1, 1000); SELECT pg_sleep(0.2);\n";
  // Its commit may also wait for a standby that is full.
  const hasFailed = () => orAfter(job.sql(insert.repeat(4)), 15_000, 'waits').catch(() => 'fails');
  await until('the job fails', async () => (await hasFailed()) !== '', 180_000);

  // The release must need neither etcd, nor an agent that was started while there was room.
  await onAll(`systemctl stop kornak-etcd; ${TAKE_THE_REST}`);
  await lab.node(3).run('systemctl kill --kill-whom=main --signal=KILL kornak');
  await expect.soft(follow('1. See what takes the space')).resolves.toContain('release-reserve');
  const dryRun = until('all nodes answer', () => lab.node(3).run('kornakctl release-reserve --dry-run'), 30_000);
  await expect.soft(dryRun).resolves.toMatch(/(would release[^]*){3}/);
  await onAll('systemctl start --no-block kornak-etcd');

  await expect.soft(follow('3. Release the reserve')).resolves.toContain('TRUNCATE');
  await until('space is freed', () => follow('4. Free space'), 90_000);
  // This cluster has no archive, so a former primary may lack the WAL that it needs after its rewind.
  const checkCluster = async () => {
    const advice = /KN5240.*"kornakctl (reinit shop pg\d --remove-data)"/.exec(await lab.operator.run(`${CTL} list`));
    if (advice !== null) await lab.operator.run(`${CTL} ${advice[1]} --force --wait`);
    return follow('5. Check the cluster');
  };
  await until('all members stream', checkCluster, 180_000);
  await client.acknowledges();
  expect(await client.lost()).toEqual([]);
  await reservesExist();
});
