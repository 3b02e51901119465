// Setup's default for three nodes: the way to one named standby and back under load, and the way out of a double failure.
// The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { sqlOn } from '../disasters/damaged-wal.ts';
import { expectAllRows, loseAllBut, machineWithRole } from '../disasters/lost-machines.ts';
import { runSection } from '../disasters/page.ts';

const fileWith = (mode?: string): string =>
  clusterFile([1, 2, 3], mode === undefined ? '' : `postgresql: {synchronous_mode: ${mode}}`);
const QUORUM = ['Leader', 'Quorum Standby', 'Quorum Standby'];
const NAMED = ['Leader', 'Replica', 'Sync Standby'];
const POLL = { timeout: 60_000, interval: 1_000 };
const STEP = /Set\s+postgresql.synchronous_mode\s+to\s+quorum/;

describe.skipIf(machinesMissing())('quorum mode under setup', { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const roles = async () => (await lab.members(1)).map(({ Role }) => Role).toSorted();
  const doctor = async () => (await lab.node(1).try('kornakctl doctor')).stdout;
  const servers = () =>
    Promise.all(
      [1, 2, 3].map((node) => sqlOn(lab.node(node), 'SELECT pg_postmaster_start_time(), pg_is_in_recovery()')),
    );

  /** Fails if a session fails, a server restarts, or the primary commits without a standby. */
  async function applyUnderLoad(file: string, expected: readonly string[]): Promise<void> {
    const failures = () => lab.operator.run('cat failures');
    const emptied = "cat /var/log/kornak/*.log | grep -c 'synchronous_standby_names to none' || :";
    const primary = lab.node(await lab.leader(1));
    const state = async () => [await failures(), await primary.run(emptied), await servers()];
    const before = await state();
    await lab.apply(file);
    await expect.poll(roles, POLL).toEqual(expected);
    await expectAllRows(client);
    expect(await state()).toEqual(before);
  }

  beforeAll(async () => {
    ({ lab, client } = await installCluster(fileWith()));
    await client.startWriting();
  }, 600_000);
  afterAll(() => lab.remove());

  it('is the default', async () => {
    await expect.poll(roles, POLL).toEqual(QUORUM);
    expect(await doctor()).not.toMatch(STEP);
  });

  it('gives way to one named standby, which stays when the file no longer states it', async () => {
    await applyUnderLoad(fileWith('on'), NAMED);
    await applyUnderLoad(fileWith(), NAMED);
  });

  it('returns with the step that doctor gives', async () => {
    expect(await doctor()).toMatch(STEP);
    await applyUnderLoad(fileWith('quorum'), QUORUM);
    expect(await doctor()).not.toMatch(STEP);
  });

  it('continues from one replica only after a warning, if the other two machines are lost', async () => {
    // With the writer at rest and the survivor caught up, any missing row is the recovery's fault.
    await lab.operator.run('rm writing; while pgrep -x psql >/dev/null; do sleep 0.2; done');
    const end = await client.sql('SELECT pg_current_wal_flush_lsn()');
    const replica = await machineWithRole(lab, 'Sync Standby');
    await until(
      'it has caught up',
      async () => (await sqlOn(replica, `SELECT pg_last_wal_replay_lsn() >= '${end}'`)) === 't',
    );
    const { survivor, substitutions } = await loseAllBut(lab, 'Sync Standby');

    const plan = await survivor.try('kornakctl recover --plan');
    expect(plan.code).toBe(1);
    expect(plan.stdout).toMatch(/kornakctl\s+setup\s+recover/);
    const output = await runSection(lab.room, 'Most machines are lost', substitutions);
    expect(output).toContain(`${survivor.name} may lack the latest commits`);
    expect(output).not.toContain('has every commit');

    await until(
      'a commit succeeds',
      () => client.sql('INSERT INTO counted VALUES (-1) ON CONFLICT DO NOTHING').then(() => true),
      90_000,
    );
    expect(await client.lost()).toEqual([]);
    expect(await survivor.run('kornakctl show-config')).toContain('synchronous_mode: quorum');
  });
});
