import { once } from 'node:events';
import { beforeEach, describe, expect, test } from 'vitest';
import type { OperationRequest, RunningOperation } from '../../../src/client/record/operation.ts';
import { OWNER_TTL_MS } from '../../../src/client/record/record-store.ts';
import { HISTORY_MAX } from '../../../src/core/operations/admission.ts';
import { operationKeys } from '../../../src/core/operations/record.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { OperationsRig, type RigProcess } from '../../support/operations-rig.ts';

const DEAD_MS = OWNER_TTL_MS + 1_000;
const RECOVERY = 'run "kornakctl restore --resume"';

let rig: OperationsRig;
let pg1: RigProcess;
let pg2: RigProcess;

beforeEach(() => {
  rig = new OperationsRig();
  pg1 = rig.process('pg1');
  pg2 = rig.process('pg2');
});

const failure = ({ code }: { readonly code: string }) => ({ problem: { code } });
const stored = async (id: string) => (await pg2.operations.list()).find((record) => record.id === id);
const runOnce = ({ operations }: RigProcess, request: OperationRequest) =>
  operations.run(request, () => Promise.resolve('done'));

/** Starts an operation that runs until it is finished or aborted. */
async function hold({ operations }: RigProcess, request: OperationRequest) {
  const done = new AbortController();
  const running: RunningOperation[] = [];
  const started = await operations.start(request, async (operation) => {
    running.push(operation);
    await once(done.signal, 'abort', { signal: operation.signal });
  });
  const [operation] = running;
  if (operation === undefined) throw new Error('the operation is queued');
  const finish = (): Promise<void> => {
    done.abort();
    return started.result;
  };
  return { ...started, operation, id: operation.id, finish };
}

async function disconnect(owner: RigProcess): Promise<void> {
  owner.isConnected = false;
  await rig.advance(DEAD_MS);
}

describe('exclusion', () => {
  test.each(['restore', 'inspect', 'drill', 'clone', 'remote restore'] as const)(
    '%s and expiry exclude each other',
    async (kind) => {
      const reader = await hold(pg1, { kind });
      await expect(runOnce(pg2, { kind: 'expire' })).rejects.toMatchObject({
        ...failure(OPERATION_ERRORS.excluded),
        message: expect.stringContaining(reader.id),
      });
      await reader.finish();
      const { id } = await hold(pg2, { kind: 'expire' });
      await expect(runOnce(pg1, { kind })).rejects.toMatchObject({ blocker: { id } });
    },
  );

  test('of two that start together, one is admitted', async () => {
    const outcomes = await Promise.allSettled([hold(pg1, { kind: 'restore' }), hold(pg2, { kind: 'expire' })]);
    expect(outcomes.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    expect(rig.store.leases.size).toBe(1);
  });

  test('a queued expiry waits for a restore, and excludes nothing meanwhile', async () => {
    const restore = await hold(pg1, { kind: 'restore' });
    const expiry = await pg2.operations.start({ kind: 'expire', waitMs: 60_000 }, () => Promise.resolve(3));
    await rig.advance(20_000);
    expect(await stored(expiry.record().id)).toMatchObject({
      state: 'running',
      progress: { waiting_for: expect.stringContaining(restore.id) },
    });
    await runOnce(pg1, { kind: 'clone' });
    await restore.finish();
    await rig.advance(1_200);
    expect(await stored(expiry.record().id)).toMatchObject({ state: 'succeeded', result: 3 });
  });

  test('a queued operation gives up at its limit', async () => {
    await hold(pg1, { kind: 'restore' });
    const { result } = await pg2.operations.start({ kind: 'expire', waitMs: 2_000 }, () => Promise.resolve());
    await rig.advance(4_000);
    await expect(result).rejects.toMatchObject(failure(OPERATION_ERRORS.excluded));
  });

  test('a child is excluded by other operations, but not by its parent', async () => {
    const { operation } = await hold(pg1, { kind: 'backup' });
    const expire = () => operation.child({ kind: 'expire' }, ({ id }) => stored(id));
    expect(await expire()).toMatchObject({ parent: operation.id });
    await hold(pg2, { kind: 'clone' });
    await expect(expire()).rejects.toMatchObject({ blocker: { kind: 'clone' } });
  });

  test("a later version's kind is respected, and an invalid record is ignored", async () => {
    const { records, owners } = operationKeys(rig.keys);
    const { record } = await hold(pg1, { kind: 'dump' });
    rig.store.write(
      `${records}x`,
      JSON.stringify({ ...record(), version: 2, id: 'x', kind: 'new', excludes: ['backup'] }),
    );
    rig.store.write(`${owners}x`, '{}');
    rig.store.write(`${records}y`, '{"id":"y"');
    await expect(runOnce(pg2, { kind: 'backup' })).rejects.toMatchObject({ blocker: { id: 'x' } });
    await runOnce(pg2, { kind: 'verify' });
  });
});

describe('an owner without etcd', () => {
  test('stops blocking others, and then cannot confirm a step', async () => {
    const { operation, result } = await hold(pg1, { kind: 'rolling restart' });
    await disconnect(pg1);
    await runOnce(pg2, { kind: 'switchover' });
    pg1.isConnected = true;
    await expect(operation.confirm()).rejects.toMatchObject(failure(OPERATION_ERRORS.recordLost));
    await expect(result).rejects.toMatchObject(failure(OPERATION_ERRORS.recordLost));
  });

  test('continues if nothing in conflict has started', async () => {
    const { id, operation } = await hold(pg1, { kind: 'restore' });
    await disconnect(pg1);
    expect(await stored(id)).toMatchObject({ state: 'interrupted' });
    await runOnce(pg2, { kind: 'dump' });
    pg1.isConnected = true;
    await rig.advance(1_200);
    expect(await stored(id)).toMatchObject({ state: 'running' });
    await operation.confirm();
  });

  test('stops before its lease expires if it has asked to', async () => {
    const { id, operation } = await hold(pg1, { kind: 'expire', withoutEtcd: 'stop' });
    await rig.advance(DEAD_MS);
    expect(operation.signal.aborted).toBe(false);
    pg1.isConnected = false;
    await rig.advance(OWNER_TTL_MS - 1_600);
    expect([operation.signal.aborted, (await stored(id))?.state]).toEqual([true, 'running']);
  });

  test.each(['setup', 'rotation', 'switchover'] as const)(
    'does not bypass exclusion in a short outage: %s',
    async (kind) => {
      const { id } = await hold(pg2, { kind: 'rolling restart' });
      pg1.isConnected = false;
      const outcome = runOnce(pg1, { kind, withoutEtcd: 'continue' }).catch((error: unknown) => error);
      await rig.advance(3_000);
      pg1.isConnected = true;
      await rig.advance(1_000);
      expect(await outcome).toMatchObject({ blocker: { id } });
    },
  );

  test('does not delay a pause', async () => {
    pg1.isConnected = false;
    expect(await runOnce(pg1, { kind: 'pause', withoutEtcd: 'continue' })).toBe('done');
  });

  test('can start if it has asked to, and registers later', async () => {
    pg1.isConnected = false;
    const [{ id, operation }] = await Promise.all([
      hold(pg1, { kind: 'inspect', withoutEtcd: 'continue' }),
      rig.advance(5_000),
    ]);
    await operation.confirm();
    pg1.isConnected = true;
    await rig.advance(1_200);
    await expect(runOnce(pg2, { kind: 'expire' })).rejects.toMatchObject({ blocker: { id } });
  });

  test.each(['lost answer, done', 'lost answer, not done'] as const)('survives writes with a %s', async (trouble) => {
    rig.store.writeTroubles.push(trouble);
    const result = pg1.operations.run({ kind: 'backup' }, async (operation) => {
      rig.store.writeTroubles.push(trouble);
      await operation.passPointOfNoReturn();
      rig.store.writeTroubles.push(trouble);
    });
    await Promise.all([result, rig.advance(2_000)]);
    expect(await pg2.operations.list()).toMatchObject([{ state: 'succeeded' }]);
  });
});

describe('an operation that stopped halfway', () => {
  let id: string;

  beforeEach(async () => {
    const restore = await hold(pg1, { kind: 'restore' });
    await restore.operation.confirm({ recovery: RECOVERY, data: { step: 2 } });
    await expect(runOnce(pg2, { kind: 'restore', resumes: true })).rejects.toMatchObject(
      failure(OPERATION_ERRORS.excluded),
    );
    await disconnect(pg1);
    ({ id } = restore);
  });

  test('blocks others until a resumed run succeeds', async () => {
    const blocked = { problem: { code: OPERATION_ERRORS.unfinished.code, hint: expect.stringContaining(RECOVERY) } };
    await expect(runOnce(pg2, { kind: 'expire' })).rejects.toMatchObject(blocked);
    const failed = pg2.operations.run({ kind: 'restore', resumes: true }, () => Promise.reject(new Error('disk full')));
    await expect(failed).rejects.toThrow('disk full');
    await expect(runOnce(pg2, { kind: 'expire' })).rejects.toMatchObject(blocked);
    const undo = await hold(pg2, { kind: 'undo', resumes: true });
    expect(undo.operation.previous).toMatchObject({ resumes: id, data: { step: 2 } });
    await undo.finish();
    await runOnce(pg2, { kind: 'expire' });
  });

  test('can be abandoned', async () => {
    await pg2.operations.abandon(id);
    await runOnce(pg2, { kind: 'expire' });
  });

  test('outlives the bounded history', async () => {
    for (let count = 0; count < 2 * HISTORY_MAX; count += 1) await runOnce(pg2, { kind: 'dump' });
    expect(await pg2.operations.list()).toHaveLength(HISTORY_MAX + 1);
    expect(await stored(id)).toBeDefined();
  });
});

describe('cancellation', () => {
  test('reaches the owner, its child and a follower', async () => {
    const { record } = await pg1.operations.start({ kind: 'backup' }, (backup) =>
      backup.child({ kind: 'expire' }, async (expiry) => {
        await once(expiry.signal, 'abort');
        await expiry.confirm();
      }),
    );
    const followed = pg2.operations.follow(record().id, () => undefined);
    await pg2.operations.cancel(record().id, 'bob');
    await rig.advance(2_000);
    const cancelled = { state: 'cancelled', cancelled_by: 'bob' };
    expect(await followed).toMatchObject(cancelled);
    expect(await pg2.operations.list()).toMatchObject([cancelled, cancelled]);
  });

  test('prevents the point of no return, even if the owner has not seen it yet', async () => {
    const { id, operation } = await hold(pg1, { kind: 'restore' });
    await pg2.operations.cancel(id);
    await expect(operation.passPointOfNoReturn()).rejects.toMatchObject(failure(HOST_ERRORS.taskCancelled));
  });

  test('does not stop an owner that passed the point of no return without etcd', async () => {
    const { id, operation } = await hold(pg1, { kind: 'rotation', withoutEtcd: 'continue' });
    pg1.isConnected = false;
    await pg2.operations.cancel(id);
    await operation.passPointOfNoReturn();
    pg1.isConnected = true;
    await expect(operation.confirm()).resolves.toBeUndefined();
  });

  test('is refused past the point of no return', async () => {
    const restore = await hold(pg1, { kind: 'restore' });
    await restore.operation.passPointOfNoReturn();
    await expect(pg2.operations.cancel(restore.id)).rejects.toMatchObject(failure(OPERATION_ERRORS.irreversible));
    expect(() => restore.cancel('bob')).toThrow(restore.id);
    await restore.finish();
  });
});

test('frequent progress causes few writes', async () => {
  const { id, operation } = await hold(pg1, { kind: 'backup' });
  await rig.advance(600_000);
  const before = rig.store.revision;
  for (let step = 0; step < 300; step += 1) {
    operation.progress({ phase: 'copying', fraction: step / 300 });
    await rig.advance(200);
  }
  expect(rig.store.revision - before).toBeLessThanOrEqual(7);
  expect((await stored(id))?.progress?.fraction).toBeGreaterThan(0.8);
});
