// A change of postgresql.version, and the cluster's life afterwards. Each test builds on the previous one.
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NEXT_POSTGRES } from '../../../lab/debian/postgresql.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { UPGRADE_ERRORS } from '../../../src/errors/features/upgrade.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';

const { major, prefix } = NEXT_POSTGRES;
const NODES = [1, 2, 3];
const VERSION = `postgresql: {version: ${major}}`;
const SHOW_VERSION = "SELECT current_setting('server_version_num')::int / 10000";

describe.skipIf(machinesMissing() ?? !existsSync(prefix))('a new major version', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const onNodes = (script: string, nodes = NODES) => Promise.all(nodes.map((node) => lab.node(node).run(script)));
  const versionsOn = (nodes: readonly number[]) =>
    onNodes(`cd /; runuser -u postgres -- psql -XAt -h /run/postgresql -p 5432 -c "${SHOW_VERSION}"`, nodes);

  beforeAll(async () => {
    ({ lab, client } = await installCluster(clusterFile(NODES), 4));
    await lab.room.publishNextPostgres();
    await onNodes('apt-get -qq update', [...NODES, 4]);
    await client.startWriting();
  }, 600_000);
  afterAll(() => lab.remove());

  it('is refused with the reason, and the old file still applies', async () => {
    await client.sql('CREATE TABLE handlers (handler regproc)');
    const { stderr } = await lab.tryApply(clusterFile(NODES, VERSION));
    await client.sql('DROP TABLE handlers');
    expect(stderr).toContain(UPGRADE_ERRORS.refused.code);
    expect(stderr).toContain('handlers.handler');
    expect((await lab.plan(clusterFile(NODES))).stdout).toContain('Nothing to change');
  });

  it('shows the downtime, and changes nothing if the operator then declines', async () => {
    const { code, stdout, stderr } = await lab.tryApply(clusterFile(NODES, VERSION), `< <(printf 'y\\nn\\n')`);
    expect([code, stderr]).toEqual([1, expect.stringContaining(UPGRADE_ERRORS.declinedInSetup.code)]);
    expect(stdout).toContain('The cluster stops for about');
    expect(await versionsOn(NODES)).toEqual(NODES.map(() => String(lab.room.postgresVersion)));
  });

  it('is installed without losing a commit, and the old one can be removed', async () => {
    const kept = (await lab.members(1)).find(({ Role }) => Role !== 'Leader')?.Member;
    expect(await lab.apply(clusterFile(NODES, VERSION), `--force --keep ${kept}`)).toMatch(
      /kept stopped on the old version[^]*The cluster stops for about[^]*runs PostgreSQL[^]*kornakctl upgrade --finish/,
    );
    await lab.node(1).run('kornakctl upgrade --finish --force');
    await expect
      .poll(() => versionsOn(NODES).catch(() => []), { timeout: 120_000, interval: 1_000 })
      .toEqual(NODES.map(() => String(major)));
    const remove = `DEBIAN_FRONTEND=noninteractive apt-get -qq remove postgresql-${lab.room.postgresVersion}`;
    await onNodes(remove, [...NODES, 4]);
    expect((await lab.plan(clusterFile(NODES, VERSION))).stdout).toContain('Nothing to change');
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  });

  it('gets its minor updates', async () => {
    const version = await lab.room.publishNewer(`postgresql-${major}`);
    await lab.operator.run('kornakctl setup update cluster.yml --only postgresql --force');
    for (const text of await onNodes(`dpkg-query -W postgresql-${major}`)) expect(text).toContain(version);
  });

  it('runs on a node that is added', async () => {
    await lab.node(4).run(`rm -rf /{etc,var/lib}/postgresql/${lab.room.postgresVersion}`);
    await lab.apply(clusterFile([...NODES, 4], VERSION));
    expect(await versionsOn([4])).toEqual([String(major)]);
    await client.acknowledges();
    expect(await client.lost()).toEqual([]);
  });
});
