// The proof that commits wait for standbys, compared with what commits really do.
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { isInSpreadCheckpoint, startSpreadCheckpoint } from '../../../lab/busy/spread-checkpoint.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { eventually } from '../../support/real-clock.ts';

let a: PostgresMember;

const sql = (text: string) => a.sql(text);
const write = (syncNames: string | undefined) => a.server.applySettings({ ...SETTINGS, syncNames }, 5_000);

async function proven(syncNames: string | undefined): Promise<void> {
  await write(syncNames);
  await eventually(`"${syncNames ?? ''}" is proven`, async () => {
    const { sync } = await a.primaryStatus();
    return sync.names === (syncNames ?? '') && sync.checkpointerAgrees;
  });
}

async function staysUnproven(syncNames: string): Promise<void> {
  await write(syncNames);
  await eventually('the new value is shown', async () => (await a.primaryStatus()).sync.names === syncNames);
  for (let look = 0; look < 5; look += 1) expect((await a.primaryStatus()).sync.checkpointerAgrees).toBe(false);
}

/** No standby exists, so a commit that waits has to be canceled. */
async function commitWaits(): Promise<boolean> {
  const seen = { isCommitted: false, waits: false };
  const commit = a.sql('INSERT INTO t VALUES (1)').then(() => (seen.isCommitted = true));
  await eventually('the commit ends or waits', async () => {
    seen.waits =
      (await sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).length > 0;
    return seen.waits || seen.isCommitted;
  });
  await commit;
  return seen.waits;
}

async function stopCheckpointer(): Promise<void> {
  const pid = Number((await sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))[0]?.['pid']);
  process.kill(pid, 'SIGSTOP');
  onTestFinished(() => void process.kill(pid, 'SIGCONT'));
}

// From 14 on, a spread checkpoint has a wait event.
describeVersions([13, 14, 17, 19], 'the checkpointer of PostgreSQL %i', (version) => {
  const bench = new PostgresBench();

  beforeAll(async () => {
    a = await bench.member('a', { binDir: binDirOf(version) });
    await a.done({ kind: 'bootstrap', settings: SETTINGS });
    await a.done({ kind: 'startPrimary', settings: SETTINGS });
    await sql('CREATE TABLE t (n int)');
  });
  beforeEach(async () => {
    await sql('CHECKPOINT');
    await proven(undefined);
  });
  afterAll(() => bench.close());

  test('is not needed for a change from one standby to another', async () => {
    await proven('b');
    await stopCheckpointer();
    await proven('c');
    expect(await commitWaits()).toBe(true);
  });

  test.each([
    ['the agent', () => write(undefined)],
    ['ALTER SYSTEM', () => a.sql("ALTER SYSTEM SET synchronous_standby_names = ''", 'SELECT pg_reload_conf()')],
  ])('is needed again after an empty value from %s, which no status has shown', async (_, clear) => {
    await proven('b');
    await clear();
    await eventually('commits no longer wait', async () => !(await commitWaits()));
    await stopCheckpointer();
    await staysUnproven('c');
    await staysUnproven('d');
    expect(await commitWaits()).toBe(false);
  });

  test('proves nothing while it is stopped in a spread checkpoint', async () => {
    await startSpreadCheckpoint(sql);
    await stopCheckpointer();
    await staysUnproven('b');
    expect(await commitWaits()).toBe(false);
  });

  if (version >= 14)
    test('is proven to reload during a spread checkpoint', async () => {
      await startSpreadCheckpoint(sql);
      for (const names of ['b', undefined, 'c']) {
        await proven(names);
        expect(await commitWaits()).toBe(names !== undefined);
      }
      await eventually('the checkpoint continues', () => isInSpreadCheckpoint(sql));
    });

  if (version < 14)
    test('is proven to reload once a spread checkpoint was hurried', async () => {
      await startSpreadCheckpoint(sql);
      await staysUnproven('b');
      await a.done({ kind: 'checkpoint' });
      await proven('b');
      expect(await commitWaits()).toBe(true);
    });
});
