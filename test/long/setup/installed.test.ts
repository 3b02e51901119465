// What the probe, an adoption and an update read from a running cluster. Changing the hosts needs systemd, as in the other jobs here.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { layoutProblems } from '../../../src/setup/adopt/checks.ts';
import { importedParameters } from '../../../src/setup/adopt/import.ts';
import { findPostmasters, inspectServer } from '../../../src/setup/adopt/inspect.ts';
import { createDatabase, createExtension, createUser } from '../../../src/setup/apply/access-actions.ts';
import { dropSlots } from '../../../src/setup/apply/cluster-actions.ts';
import { BEGIN_RECORD, UPDATE_RECORD } from '../../../src/setup/apply/recorded.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { ClusterSpec, Host } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { readClusterFile } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import { userPasswordName } from '../../../src/setup/credentials/complete-secrets.ts';
import { probeSql } from '../../../src/setup/drill/observe.ts';
import { WATCH_CLUSTER } from '../../../src/setup/drill/watcher.ts';
import { READ_CLUSTER } from '../../../src/setup/observe/live-cluster.ts';
import { serversOf } from '../../../src/setup/observe/node-access.ts';
import { switchoverWarnings } from '../../../src/setup/observe/switchover-warnings.ts';
import { HostSession, valueOf } from '../../../src/setup/remote/call-host.ts';
import type { ShellFor } from '../../../src/setup/remote/connections.ts';
import { rootShell } from '../../../src/setup/remote/shell.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { MANIFEST_FILE } from '../../../src/setup/render/manifest.ts';
import { hostObstacle } from '../../../src/setup/update/host-verdict.ts';
import { readHealth } from '../../../src/setup/update/observe.ts';

const WAIT = { timeout: 90_000, interval: 500 };
/** These machines have no systemd. */
const WITH_ACTIVE_UNITS =
  'systemctl() { [[ $* != *ActiveState* ]] || echo active; }; set -euo pipefail; cd /; eval "$(cat)"';

describe.skipIf(installedMissing())('on the installed cluster', () => {
  let cluster: InstalledCluster;
  let spec: ClusterSpec;

  const hostNamed = (name: string): Host => spec.hosts.find((host) => host.name === name) ?? expect.unreachable();
  const shellFor: ShellFor = ({ name }) => ({
    ...rootShell((command) => cluster.at(name).commandLine(command)),
    run: async (script) => ({ kind: 'exited', ...(await cluster.at(name).try(WITH_ACTIVE_UNITS, script)) }),
  });

  beforeAll(async () => {
    cluster = await InstalledCluster.create('probe: { interval: 1 }');
    spec = await readClusterFile(join(cluster.dir, 'cluster.yml'));
    // Setup looks for programs only in the system's directories.
    const link = 'mount -t tmpfs bin /usr/local/sbin; ln -s $(command -v node kornakctl) /usr/local/sbin';
    await Promise.all(cluster.nodes.map((node) => node.run(link)));
  });
  afterAll(() => cluster?.remove());

  test('the probe reports that writes fail, and that they work again', async () => {
    const primary = await cluster.primary();
    const available = async (): Promise<string | undefined> => {
      const metrics = await Promise.all(cluster.nodes.map((node) => cluster.api(node, '/metrics')));
      return /^kornak_probe_write_available\S* (\d)$/m.exec(metrics.join('\n'))?.[1];
    };
    await expect.poll(available, WAIT).toBe('1');
    await primary.sql('ALTER SYSTEM SET default_transaction_read_only = on; SELECT pg_reload_conf()');
    await expect.poll(available, WAIT).toBe('0');
    await primary.sql('ALTER SYSTEM RESET default_transaction_read_only; SELECT pg_reload_conf()');
    await expect.poll(available, WAIT).toBe('1');
  });

  test('an adoption finds the server, imports its settings, and refuses a file that would break every clone', async () => {
    const primary = await cluster.primary();
    const place = { host: hostNamed(primary.name), shellFor };
    const [postmaster = expect.unreachable()] = await findPostmasters(place);
    await primary.sql("ALTER SYSTEM SET work_mem = '13MB'; SELECT pg_reload_conf()");
    await primary.run(`install -m 600 /dev/null ${postmaster.dataDir}/left-by-root`);

    const server = await inspectServer(place, postmaster, '');

    await primary.run(`rm ${postmaster.dataDir}/left-by-root`);
    expect(server.systemId).toBe(await primary.sql('SELECT system_identifier FROM pg_control_system()'));
    expect(server.standbys).toHaveLength(2);
    expect(importedParameters(server)).toMatchObject({ work_mem: '13MB' });
    expect(JSON.stringify(layoutProblems(place.host, server))).toContain('left-by-root');
  });

  test('any node can create a database with a user and an extension, and read them back', async () => {
    const host = hostNamed('pg2');
    const { fixed } = MANIFEST_FILE.parse(await cluster.at('pg2').run(`cat ${PATHS.manifest}`)) ?? expect.unreachable();
    const secrets = new Map([[userPasswordName('clerk'), 'secret']]);
    const context = { spec, fixed, secrets, shellFor, nodes: spec.hosts, warn: expect.unreachable };
    const runner = new StepRunner({ kind: 'waitMember', host }, context, new AbortController().signal);
    await createDatabase(runner, 'books');
    await createUser(runner, { name: 'clerk', database: 'books', access: 'owner' });
    await createExtension(runner, 'citext', 'books');
    await dropSlots(runner, ['gone'], '7min');
    const live = await runner.call(READ_CLUSTER, { ...serversOf(context), databases: ['books', 'absent'] });
    expect(live).toMatchObject({
      config: { member_slots_ttl: '7min' },
      catalog: { roles: { clerk: ['books_owner'] } },
    });
    expect(live?.catalog?.extensions?.get('books')).toContain('citext');
    await probeSql(
      hostNamed((await cluster.primary()).name),
      'CREATE UNLOGGED TABLE public.u AS SELECT 1; SELECT',
      context,
    );
    expect((await switchoverWarnings(host, context)).join()).toContain('SET LOGGED');
  });

  test('a session holds the operation record, and closes it when its connection is lost', async () => {
    const session = new HostSession({ host: hostNamed('pg1'), shellFor });
    const id = valueOf(await session.try(BEGIN_RECORD, { kind: 'fire drill' }))?.id;
    const confirmed = await session.try(UPDATE_RECORD, { kind: 'confirm', progress: { phase: 'testing' } });
    expect(confirmed).toEqual({ kind: 'answered', value: {} });
    expect(valueOf(await session.try(WATCH_CLUSTER, {}))?.leader).toBe((await cluster.primary()).name);
    session.close();
    await expect.poll(() => cluster.at('pg2').run(`kornakctl operations show ${id}`), WAIT).toContain('interrupted');
  });

  test('an update may take a host out only while etcd would keep its majority', async () => {
    const { fixed } = MANIFEST_FILE.parse(await cluster.at('pg1').run(`cat ${PATHS.manifest}`)) ?? expect.unreachable();
    const trouble = async () =>
      hostObstacle({ caution: 'attended', host: hostNamed('pg1') }, spec, await readHealth({ spec, fixed, shellFor }))
        ?.reason;
    await expect.poll(trouble, WAIT).toBeUndefined();
    await cluster.at('pg3').stop('kornak-etcd', 'SIGKILL');
    await expect.poll(trouble, WAIT).toMatch(/etcd would lose its majority/);
  });
});
