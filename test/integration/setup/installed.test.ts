// What the probe, an adoption and an update read from a running cluster. Changing the hosts needs systemd: see test/long/setup.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { layoutProblems } from '../../../src/setup/adopt/checks.ts';
import { importedParameters } from '../../../src/setup/adopt/import.ts';
import { findPostmasters, inspectServer } from '../../../src/setup/adopt/inspect.ts';
import type { ClusterSpec, Host } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { readClusterFile } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import type { ShellFor } from '../../../src/setup/remote/connections.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { parseManifest } from '../../../src/setup/render/manifest.ts';
import { readHealth } from '../../../src/setup/update/observe.ts';
import { troubleWithout } from '../../../src/setup/update/readiness.ts';

const WAIT = { timeout: 90_000, interval: 500 };
/** These machines have no systemd. */
const WITH_ACTIVE_UNITS =
  'systemctl() { [[ $* != *ActiveState* ]] || echo active; }; set -euo pipefail; cd /; eval "$(cat)"';

describe.skipIf(installedMissing())('on the installed cluster', () => {
  let cluster: InstalledCluster;
  let spec: ClusterSpec;

  const hostNamed = (name: string): Host => spec.hosts.find((host) => host.name === name) ?? expect.unreachable();
  const shellFor: ShellFor = ({ name }) => ({
    run: async (script) => ({ kind: 'exited', ...(await cluster.at(name).try(WITH_ACTIVE_UNITS, script)) }),
    upload: () => expect.unreachable(),
    open: () => expect.unreachable(),
    close: () => Promise.resolve(),
  });

  beforeAll(async () => {
    cluster = await InstalledCluster.create('probe: { interval: 1 }');
    spec = await readClusterFile(join(cluster.dir, 'cluster.yml'));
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

  test('an update may take a host out only while etcd would keep its majority', async () => {
    const { fixed } = parseManifest(await cluster.at('pg1').run(`cat ${PATHS.manifest}`)) ?? expect.unreachable();
    const trouble = async () => troubleWithout(hostNamed('pg1'), spec, await readHealth({ spec, fixed, shellFor }));
    await expect.poll(trouble, WAIT).toBeUndefined();
    await cluster.at('pg3').stop('kornak-etcd', 'SIGKILL');
    await expect.poll(trouble, WAIT).toMatch(/etcd would lose its majority/);
  });
});
