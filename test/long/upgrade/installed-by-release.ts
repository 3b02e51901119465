import { expect, onTestFinished } from 'vitest';
import { LAB_PACKAGE } from '../../../lab/machines/machines.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { until } from '../../../src/local/wait.ts';
import { clusterFile, SetupLab, type SetupLabOptions } from '../../support/setup-lab.ts';
import { installRelease } from '../disasters/install-release.ts';
import { PREVIOUS_RELEASE } from './released-checkout.ts';

const NODES = [1, 2, 3];
const POSTMASTER = 'head -n 3 /var/lib/postgresql/*/shop/postmaster.pid';

interface Options extends SetupLabOptions {
  /** Runs before the release's setup, and returns further sections of the cluster file. */
  readonly prepare?: (lab: SetupLab) => Promise<string>;
}

/** This version replaces a release before the previous one only with an outage. The hosts keep the files that they have. */
async function replacePackages(lab: SetupLab): Promise<void> {
  const primary = await lab.leader(1);
  const replicas = NODES.filter((node) => node !== primary);
  for (const node of [...replicas, primary]) await lab.node(node).run('systemctl stop kornak');
  await Promise.all(lab.room.machines.map((machine) => machine.run(`dpkg -i ${LAB_PACKAGE}`)));
  const nodes = [primary, ...replicas].map((node) => lab.node(node));
  for (const node of nodes) await node.run('systemctl start kornak');
  for (const node of nodes) {
    const isReady = async () => (await node.try(`curl -ksf https://${node.address}:8008/readiness`)).code === 0;
    await until(`the updated agent of ${node.name} is ready`, isReady, 90_000);
  }
}

/** A cluster under writes that a release's own setup installed. The operator has this version, unless that would refuse the hosts. */
export async function installedByRelease(
  version: Parameters<typeof installRelease>[1],
  more = '',
  { prepare, ...options }: Options = {},
) {
  const lab = await SetupLab.create(NODES.length, { ...options, withKornak: [] });
  onTestFinished(() => lab.remove());
  const file = clusterFile(NODES, more + ((await prepare?.(lab)) ?? ''));
  const onAll = (script: string) => Promise.all(NODES.map((node) => lab.node(node).run(script)));
  const expectVersion = async (wanted: string) =>
    expect(await onAll('kornak --version')).toEqual(NODES.map(() => `kornak ${wanted}`));
  await installRelease(lab, version);
  await lab.operator.run('mkdir /mnt/backups/first /mnt/backups/second');
  const client = lab.client(await lab.apply(file));
  await client.startWriting();
  await expectVersion(version);
  const isTooOld = version !== PREVIOUS_RELEASE;
  if (!isTooOld) await lab.operator.run(`dpkg -i ${LAB_PACKAGE}`);
  const expectNoChange = async () =>
    expect(await lab.plan(file)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Nothing to change') as string,
    });
  return {
    lab,
    client,
    onAll,
    expectNoChange,
    expectUpdated: () => expectVersion(ownVersion()),
    /** The pid and start time of each node's PostgreSQL. */
    postmasters: () => onAll(POSTMASTER),
    async update(): Promise<void> {
      if (isTooOld) await replacePackages(lab);
      else await lab.operator.run(`kornakctl setup update cluster.yml --force --package ${LAB_PACKAGE}`);
      await client.acknowledges();
      await expectVersion(ownVersion());
    },
    async apply(): Promise<void> {
      await lab.apply(file);
      await onAll('nft list table inet kornak_pgbouncer');
      // The release's certificates lasted 825 days.
      await onAll(`cd /etc/kornak; for file in tls/{postgresql,restapi,etcd} etcd/server; do
        openssl x509 -in $file.crt -noout -checkend ${3_000 * 86_400} || exit 1; done`);
      await expectNoChange();
    },
    async lostInFailover(): Promise<readonly string[]> {
      const isProtected = async () => (await lab.members(1)).some(({ Role }) => Role.endsWith(' Standby'));
      await until('a standby is synchronous', isProtected, 90_000);
      await lab.node(await lab.leader(1)).cut();
      await client.acknowledges();
      return client.lost();
    },
  };
}
