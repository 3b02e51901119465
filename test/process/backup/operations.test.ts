// How a backup and an expiry fail, wait and stop.
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { OWNER_TTL_MS } from '../../../src/client/record/record-store.ts';
import { Automatic } from '../../../src/features/backup/operations/automatic.ts';
import { type BackupRequest, runBackup, takeBackup } from '../../../src/features/backup/operations/backup.ts';
import { expireOnRequest, isExpiryDue, retentionProblem } from '../../../src/features/backup/operations/expire.ts';
import { runAutomatically, startOnReplica, startOnRequest } from '../../../src/features/backup/operations/start.ts';
import { verify } from '../../../src/features/backup/operations/verify.ts';
import { putRecord } from '../../../src/features/backup/records.ts';
import { leaderKey, member } from '../../support/core-builders.ts';
import { eventually, realClock } from '../../support/real-clock.ts';
import { aBackup, aCatalog, segments } from '../../unit/backup/a-catalog.ts';
import { NEW, OLD, ScriptedMember } from './a-member.ts';

const HANG = 'exec sleep 600';

const failure = (code: string) => ({ problem: { code } });
const fails = (message: string): string => `echo 'ERROR: [055]: ${message}' >&2; exit 55`;
const isRunning = (pg1: ScriptedMember, command: string) =>
  eventually(`pgBackRest runs ${command}`, () => pg1.calls(command).length > 0);
const startBackup = (pg1: ScriptedMember, request: Partial<BackupRequest> = {}) =>
  startOnRequest(pg1, 'backup', 'alice', (operation) => takeBackup(operation, { type: 'full', ...request }));
const backUp = async (pg1: ScriptedMember, request: Partial<BackupRequest> = {}) =>
  (await startBackup(pg1, request)).result;
const startExpiry = (pg1: ScriptedMember) =>
  startOnRequest(pg1, 'expire', 'alice', (operation) => expireOnRequest(operation, {}));

describe('a backup', () => {
  test.each<readonly [string, string, (pg1: ScriptedMember) => unknown]>([
    ['the repository is full', 'KN0121', (pg1) => pg1.on('backup', fails('No space left on device'))],
    ['pgBackRest is killed', 'KN0141', (pg1) => pg1.on('backup', 'kill -9 $$')],
    ['pgBackRest reports no label', 'KN0141', (pg1) => pg1.on('backup', 'true')],
    ['pgBackRest is too old', 'KN0105', (pg1) => pg1.on('version', 'echo pgBackRest 2.9')],
    ['its WAL is missing', 'KN0129', (pg1) => (pg1.catalog = aCatalog(pg1.catalog.backups, segments(1, 2, 3)))],
    [
      'it has page errors',
      'KN0148',
      (pg1) => (pg1.catalog = { ...pg1.catalog, backups: [aBackup(NEW, 4, { hasPageErrors: true })] }),
    ],
  ])('fails, is recorded and expires nothing if %s', async (_, code, cause) => {
    const pg1 = new ScriptedMember();
    cause(pg1);
    await expect(backUp(pg1)).rejects.toMatchObject(failure(code));
    expect(pg1.setup.state.last_attempt).toMatchObject({ ok: false, ...failure(code) });
    expect([pg1.events, pg1.calls('expire')]).toEqual([['backup.failed'], []]);
  });

  test('that Kornak takes by itself slows down to one attempt a day while it fails', async () => {
    const pg1 = new ScriptedMember({ schedule: { full: 'off', diff: 'off', drill: 'off' } });
    pg1.catalog = aCatalog(pg1.catalog.backups, segments(1, 2, 3));
    pg1.on('backup', fails('unable to read'));
    Object.assign(pg1.watcher, { isInspected: true });
    const automatic = new Automatic(pg1);
    const { context } = pg1.setup;
    const attempts: number[] = [];
    for (let hour = 0; hour < 96; hour += 1) {
      Object.assign(context, { clock: { ...realClock, bootMs: () => realClock.bootMs() + 3_600_000 * hour } });
      await automatic.run();
      attempts.push(pg1.calls('backup').length);
    }
    expect([attempts[47], attempts[95]]).toEqual([12, 14]);
  });

  test('becomes a full one if pgBackRest cannot add to the remaining backups', async () => {
    const pg1 = new ScriptedMember();
    pg1.on(
      'backup',
      `case $* in *type=diff*) ${fails('label is not later than latest backup label')};; esac
      echo 'P00 INFO: new backup label = ${NEW}'`,
    );
    expect(await backUp(pg1, { type: 'diff' })).toMatchObject({ ok: true, expired: [OLD] });
    expect(pg1.calls('--type=full')).toHaveLength(1);
  });

  test('falls back to the primary, unless the operator chose the replica', async () => {
    const pg1 = new ScriptedMember();
    pg1.view = { ...pg1.view, members: [member('pg1', { connUrl: undefined }), member('pg2')] };
    await putRecord(pg1.setup.context.keys, 'members/pg2', { problem: null });
    expect(await backUp(pg1)).toMatchObject({ ok: true, member: 'pg1' });
    await expect(backUp(pg1, { member: 'pg2' })).rejects.toMatchObject(failure('KN0110'));
    await expect(backUp(pg1, { member: 'pg9' })).rejects.toMatchObject(failure('KN0146'));
    expect([pg1.events[0], pg1.calls('backup').length]).toEqual(['backup.replica_failed', 1]);
  });

  test('goes on for days while it makes progress, and fails after a day without any', async () => {
    const pg1 = new ScriptedMember();
    const { context } = pg1.setup;
    let hours = 0;
    const clock = { bootMs: () => hours * 3_600_000, after: (_: number, run: () => void) => realClock.after(0, run) };
    Object.assign(context, { clock });
    // Each look at the progress takes an hour.
    Object.assign(context.operations, { task: () => ({ progress: { fraction: Math.min((hours += 1), 72) / 100 } }) });
    const { result } = await startOnRequest(pg1, 'backup', 'alice', async ({ deadline: { signal } }) => {
      await once(signal, 'abort');
      signal.throwIfAborted();
    });
    await expect(result).rejects.toMatchObject(failure('KN0142'));
    expect(Math.floor(hours / 24)).toBe(4);
  });

  test('stops when the member is no longer the primary', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('backup', HANG);
    const { result } = await startBackup(pg1);
    await isRunning(pg1, 'backup');
    pg1.isPrimary = false;
    await expect(result).rejects.toMatchObject(failure('KN0149'));
    expect(pg1.setup.state.last_attempt).toMatchObject(failure('KN0149'));
    await expect(startBackup(pg1)).rejects.toMatchObject(failure('KN0144'));
  });

  test("is refused behind another operator's, whose cancellation does not count as a failure", async () => {
    const pg1 = new ScriptedMember();
    pg1.on('backup', HANG);
    const first = await startBackup(pg1);
    await expect(startBackup(pg1)).rejects.toMatchObject(failure('KN0140'));
    first.cancel('alice');
    await Promise.allSettled([first.result]);
    expect([first.record().state, pg1.setup.state.last_attempt]).toEqual(['cancelled', undefined]);
  });

  test('waits for an automatic run, which is not repeated if an operator cancels it', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('verify', HANG);
    const isHandled = runAutomatically(pg1, 'verify', verify);
    await isRunning(pg1, 'verify');
    const [automatic] = await pg1.process.operations.list();
    const queued = await startBackup(pg1);
    expect(queued.record().is_queued).toBe(true);
    await pg1.process.operations.cancel(automatic?.id ?? '');
    await pg1.rig.advance(1_200);
    expect(await isHandled).toBe(true);
    await pg1.rig.advance(1_200);
    expect(await queued.result).toMatchObject({ ok: true });
  });

  test.each(['withdraws it', 'ends its operation', 'loses the leader lock'])(
    'on a replica stops when the primary %s',
    async (what) => {
      const pg1 = new ScriptedMember();
      const { keys } = pg1.setup.context;
      const parent = await pg1.elsewhere({ kind: 'backup' });
      pg1.view = { ...pg1.view, leader: leaderKey('pg2') };
      pg1.on('backup', HANG);
      await putRecord(keys, 'operation', { kind: 'backup', member: 'pg2', task: parent.id });
      const { result } = await startOnReplica(pg1, 'backup', parent.id, (operation) =>
        runBackup(operation, 'full', []),
      );
      await isRunning(pg1, 'backup');
      if (what === 'withdraws it') await putRecord(keys, 'operation', undefined);
      else if (what === 'ends its operation') await parent.end();
      else pg1.view = { ...pg1.view, leader: undefined };
      await expect(result).rejects.toMatchObject(failure('KN0143'));
    },
  );
});

describe('expiry', () => {
  test.each(['restore', 'inspect', 'remote restore', 'clone'] as const)(
    'waits for the operation "%s", and then runs once',
    async (kind) => {
      const pg1 = new ScriptedMember();
      const reader = await pg1.elsewhere({ kind });
      const automatic = new Automatic(pg1);
      expect(await backUp(pg1)).toMatchObject({ ok: true, expired: [], notes: [expect.stringContaining(reader.id)] });
      await expect(startExpiry(pg1)).rejects.toThrow(reader.id);
      await automatic.run();
      expect(pg1.calls('expire')).toEqual([]);
      await reader.end();
      await automatic.run();
      expect([pg1.calls('expire').length, isExpiryDue(pg1)]).toEqual([1, false]);
    },
  );

  test('like every automatic run, uses up no attempt during a fire drill', async () => {
    const pg1 = new ScriptedMember();
    const reader = await pg1.elsewhere({ kind: 'inspect' });
    const automatic = new Automatic(pg1);
    await backUp(pg1);
    await reader.end();
    const drill = await pg1.elsewhere({ kind: 'fire drill' });
    await automatic.run();
    expect(pg1.calls('expire')).toEqual([]);
    await drill.end();
    await automatic.run();
    expect(pg1.calls('expire')).toHaveLength(1);
  });

  test('that follows an automatic backup makes a request wait too', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('expire', 'until [ -f "$dir/on-go" ]; do sleep 0.05; done');
    const automatic = runAutomatically(pg1, 'backup', (operation) => takeBackup(operation, { type: 'full' }));
    await isRunning(pg1, 'expire');
    const queued = await startBackup(pg1);
    expect(queued.record().is_queued).toBe(true);
    pg1.on('go', '');
    await automatic;
    await pg1.rig.advance(1_200);
    expect(await queued.result).toMatchObject({ ok: true });
  });

  test('gives way to a queued request to keep a backup', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('backup', `until [ -f "$dir/on-go" ]; do sleep 0.05; done; echo 'P00 INFO: new backup label = ${NEW}'`);
    const automatic = runAutomatically(pg1, 'backup', (operation) => takeBackup(operation, { type: 'full' }));
    await isRunning(pg1, 'backup');
    await startOnRequest(pg1, 'keep', 'alice', () => Promise.resolve());
    pg1.on('go', '');
    expect(await automatic).toBe(true);
    expect([pg1.calls('expire'), pg1.setup.state.expiry_problem]).toEqual([[], undefined]);
  });

  test('waits for a clone that has no record', async () => {
    const pg1 = new ScriptedMember({ clone_replicas: true });
    pg1.view = { ...pg1.view, members: [member('pg2', { state: 'creating replica' })] };
    expect(await backUp(pg1)).toMatchObject({ ok: true, expired: [] });
    expect([pg1.calls('expire'), isExpiryDue(pg1)]).toEqual([[], false]);
    expect([23, 25].map((hours) => retentionProblem(pg1, hours * 3_600_000)?.code)).toEqual([undefined, 'KN0151']);
    pg1.view = { ...pg1.view, members: [member('pg2')] };
    expect(isExpiryDue(pg1)).toBe(true);
  });

  test('is not due in an adopted repository before a backup has been taken', () => {
    expect(isExpiryDue(new ScriptedMember())).toBe(false);
  });

  test('that fails does not fail the backup, and is reported until it succeeds', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('expire', fails('unable to remove path'));
    expect(await backUp(pg1)).toMatchObject({ ok: true, expired: [] });
    const automatic = new Automatic(pg1);
    await automatic.run();
    await automatic.run();
    expect([retentionProblem(pg1, 0)?.code, pg1.calls('expire').length]).toEqual(['KN0151', 2]);
    pg1.on('expire', 'true');
    await (
      await startExpiry(pg1)
    ).result;
    expect(retentionProblem(pg1, Date.now())).toBeUndefined();
  });

  test('stops if it cannot renew its record, because a restore could then start', async () => {
    const pg1 = new ScriptedMember();
    pg1.on('expire', HANG);
    const { result } = await startExpiry(pg1);
    await isRunning(pg1, 'expire');
    pg1.process.isConnected = false;
    await pg1.rig.advance(OWNER_TTL_MS - 1_000);
    pg1.process.isConnected = true;
    await pg1.rig.advance(400);
    await expect(result).rejects.toMatchObject(failure('KN0053'));
  });
});
