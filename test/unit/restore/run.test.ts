// The failure branches of a restore. Journals, directories and etcd transactions are real; PostgreSQL and the HA loop are not.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { RunningOperation, StartedOperation } from '../../../src/client/record/operation.ts';
import { Operations } from '../../../src/client/record/operations.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { OperationKind } from '../../../src/core/operations/kinds.ts';
import { ClusterStop } from '../../../src/features/host/cluster-stop.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { type Journal, readRecord, writeRecord } from '../../../src/features/restore/records.ts';
import type { IncomingCopy } from '../../../src/features/restore/run/incoming-copy.ts';
import {
  resumeRestore,
  startRestore,
  unblockOthers,
  undoKind,
  undoRestore,
} from '../../../src/features/restore/run/operations.ts';
import { Run } from '../../../src/features/restore/run/run.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { Txn, TxnOutcome } from '../../../src/ports/store.ts';
import { FakeClock, FakeStore } from '../../support/runtime-ports.ts';

const KEYS = keysFor('service', 'shop');
const SYSTEM_ID = '7000000000000000001';
const JOURNAL: Journal = {
  id: 'r1',
  label: 'restore-r1',
  request: { target: { kind: 'latest', value: '' } },
  tablespaces: [],
  missed: [],
  hadPrimary: true,
};
const STEPS = ['recover', 'promote', 'adopt'] as const;

/** Every wait ends at once, and takes ten times as long by this clock. */
function hurriedClock(): Clock {
  let nowMs = 0;
  return {
    bootMs: () => nowMs,
    wallAt: () => new Date().toISOString(),
    after(delayMs, fire) {
      nowMs += 10 * delayMs;
      const timer = setImmediate(fire);
      return () => clearImmediate(timer);
    },
  };
}

/** Member pg1, with a restore that has been announced. */
class Rig {
  readonly dir = mkdtempSync(`${tmpdir()}/kornak-run-test-`);
  readonly store = new FakeStore(new FakeClock());
  readonly operations = new Operations(this.store, KEYS, new FakeClock(), { member: 'pg1', requestedBy: 'alice' });
  /** Each runs once, in that step. */
  readonly during = new Map<(typeof STEPS)[number] | 'commit', () => unknown>();
  /** While this is a list, commits stay in flight. */
  heldCommits: Txn[] | undefined;
  process = new AbortController();
  current: StartedOperation | undefined;
  promotions = 0;
  #timeline: number | undefined;

  static async start(more: Partial<Journal> = {}): Promise<Rig> {
    const rig = new Rig();
    onTestFinished(() => rmSync(rig.dir, { recursive: true }));
    rig.write('data', 'old');
    rig.store.write(KEYS.initialize, SYSTEM_ID);
    rig.store.write(KEYS.term, '{"name":"pg1","timeline":3}');
    await rig.stop().announce();
    await writeRecord(rig.#host(rig.process.signal), 'journal', { ...JOURNAL, ...more });
    return rig;
  }

  write(name: string, text: string): void {
    mkdirSync(`${this.dir}/${name}`, { recursive: true });
    writeFileSync(`${this.dir}/${name}/rows`, text);
  }

  view(): ClusterView {
    return decodeCluster([...this.store.keys.values()], this.store.revision, KEYS);
  }

  stop(): ClusterStop {
    const parts = {
      store: { txn: (txn: Txn) => this.#txn(txn) },
      keys: KEYS,
      clock: hurriedClock(),
      callApi: () => Promise.reject(new Error('no member is called')),
      read: () => Promise.resolve(this.view()),
      isStoppedHere: () => true,
    };
    return new ClusterStop(parts, { id: JOURNAL.id, member: 'pg1' });
  }

  /** Continues from the journal, as a new feature host would. */
  run(method: 'complete' | 'rollBack' = 'complete'): Promise<unknown> {
    return this.operate(async (host, operation) =>
      new Run(host, (await readRecord(host, 'journal')) ?? JOURNAL, operation, this.#copy(host))[method](),
    );
  }

  async operate(act: (host: Instance, operation: RunningOperation) => Promise<unknown>): Promise<unknown> {
    this.process = new AbortController();
    const work = async (operation: RunningOperation): Promise<unknown> => {
      const host = this.#host(operation.signal);
      try {
        return await act(host, operation);
      } finally {
        await unblockOthers(host, operation);
      }
    };
    this.current = await this.operations.start({ kind: 'restore', resumes: true, signal: this.process.signal }, work);
    return this.current.result;
  }

  admits(kind: OperationKind): Promise<boolean> {
    return this.operations.check({ kind }).then(
      () => true,
      () => false,
    );
  }

  async state() {
    const dirs = readdirSync(this.dir).filter((name) => name.startsWith('data'));
    return {
      dirs: Object.fromEntries(dirs.map((name) => [name, readFileSync(`${this.dir}/${name}/rows`, 'utf8')])),
      phase: this.view().restore?.value?.run?.phase,
      hasJournal: existsSync(`${this.dir}/journal.json`),
      mayExpire: await this.admits('expire'),
    };
  }

  async #reach(step: (typeof STEPS)[number] | 'commit'): Promise<void> {
    const act = this.during.get(step);
    this.during.delete(step);
    await act?.();
  }

  async #txn(txn: Txn): Promise<TxnOutcome> {
    if (!txn.success.some((op) => op.kind === 'put' && op.key === KEYS.initialize)) return this.store.txn(txn);
    await this.#reach('commit');
    this.heldCommits?.push(txn);
    return this.heldCommits === undefined ? this.store.txn(txn) : { kind: 'unknown', why: 'no answer' };
  }

  /** The member leads as soon as its data is committed. */
  #read(): Promise<{ view: ClusterView }> {
    const timeline = this.view().restore?.value?.restored?.timeline;
    if (timeline !== undefined) {
      this.store.write(KEYS.leader, 'pg1');
      this.store.write(KEYS.member('pg1'), JSON.stringify({ role: 'primary', state: 'running', timeline }));
    }
    return Promise.resolve({ view: this.view() });
  }

  #host(signal: AbortSignal): Instance {
    const context = {
      name: 'pg1',
      dir: this.dir,
      clock: hurriedClock(),
      signal: this.process.signal,
      dcs: { read: () => this.#read() },
      clusterStop: () => this.stop(),
      publish: () => undefined,
      log: { log: () => undefined },
    };
    return {
      context,
      member: { stateDir: this.dir, status: () => undefined },
      dataDir: `${this.dir}/data`,
      binaries: {},
      signal,
    } as unknown as Instance;
  }

  #copy({ signal }: Instance): IncomingCopy {
    const reach = (step: (typeof STEPS)[number]) => this.#reach(step).then(() => signal.throwIfAborted());
    const promote = async (above: number): Promise<void> => {
      await reach('promote');
      this.#timeline = above + 1;
      this.promotions += 1;
    };
    return {
      recover: async () => {
        this.write('data.restore-r1', 'new');
        await reach('recover');
        return { stopped: 'at the end of the WAL', highestTimeline: 5, promote };
      },
      finishPromotion: () => Promise.resolve(this.#timeline !== undefined),
      adopt: () => reach('adopt').then(() => ({ systemId: SYSTEM_ID, timeline: this.#timeline ?? 0 })),
      kill: () => Promise.resolve(),
      discard: () => Promise.resolve(rmSync(`${this.dir}/data.restore-r1`, { recursive: true, force: true })),
    };
  }
}

const UNCHANGED = { dirs: { data: 'old' }, phase: undefined, hasJournal: false, mayExpire: true };
const RESTORED = { ...UNCHANGED, dirs: { data: 'new', 'data.before-restore-r1': 'old' } };
const failure = (code: string) => ({ problem: { code } });

test('a restore is rolled back if the stop interrupts a rewind on its member', async () => {
  const rig = await Rig.start();
  rig.during.set('promote', () => writeFileSync(`${rig.dir}/unfinished`, 'rewind\n'));
  await expect(rig.run()).rejects.toMatchObject(failure('KN0229'));
  expect(await rig.state()).toEqual(UNCHANGED);
  expect(existsSync(`${rig.dir}/unfinished`)).toBe(true);
});

test('the marker of a clone that left no files does not apply to the restored data', async () => {
  const rig = await Rig.start();
  rmSync(`${rig.dir}/data/rows`);
  writeFileSync(`${rig.dir}/unfinished`, 'clone\n');
  writeFileSync(`${rig.dir}/clone-tablespaces`, `${rig.dir}/space`);
  await rig.run();
  expect((await rig.state()).dirs).toEqual({ data: 'new' });
  expect(existsSync(`${rig.dir}/unfinished`)).toBe(false);
  expect(existsSync(`${rig.dir}/clone-tablespaces`)).toBe(false);
});

test('a restore keeps expiry away, and starts a timeline above those of the cluster and the archive', async () => {
  const rig = await Rig.start();
  rig.during.set('recover', async () => expect(await rig.admits('expire')).toBe(false));
  expect(await rig.run()).toMatchObject({ outcome: 'restored', timeline: 6 });
  expect(await rig.state()).toEqual(RESTORED);
});

test.each(STEPS)('a failure in step %s is rolled back', async (step) => {
  const rig = await Rig.start();
  const error = new Error('PostgreSQL exited');
  rig.during.set(step, () => Promise.reject(error));
  await expect(rig.run()).rejects.toBe(error);
  expect(await rig.state()).toEqual(UNCHANGED);
});

test.each(STEPS)('a cancellation in step %s is rolled back', async (step) => {
  const rig = await Rig.start();
  rig.during.set(step, () => rig.operations.cancel(rig.current?.record().id ?? ''));
  await Promise.allSettled([rig.run()]);
  expect(rig.current?.record().state).toBe('cancelled');
  expect(await rig.state()).toEqual(UNCHANGED);
});

test('a cancellation is refused once the exchange has begun', async () => {
  const rig = await Rig.start();
  rig.during.set('commit', async () => {
    await expect(rig.operations.cancel(rig.current?.record().id ?? '')).rejects.toHaveProperty('problem');
  });
  await rig.run();
  expect(await rig.state()).toEqual(RESTORED);
});

test.each(STEPS)('a restore that is interrupted in step %s can be resumed or undone', async (step) => {
  for (const method of ['complete', 'rollBack'] as const) {
    const rig = await Rig.start();
    rig.during.set(step, () => rig.process.abort());
    await Promise.allSettled([rig.run()]);
    // Only a stopped cluster is a reason to keep others waiting for an operator.
    expect(await rig.state()).toMatchObject({ hasJournal: true, mayExpire: step === 'recover' });

    await rig.run(method);
    expect(await rig.state()).toEqual(method === 'complete' ? RESTORED : UNCHANGED);
    expect(rig.promotions).toBeLessThan(2);
  }
});

test.each<[string, (rig: Rig) => unknown, string]>([
  ['the cluster was paused', ({ store }) => store.write(KEYS.config, '{"pause":true}'), 'KN0221'],
  ['a Patroni member has joined', ({ store }) => store.write(KEYS.member('pg2'), '{}'), 'KN0221'],
  ['the leader does not stop', ({ store }) => store.write(KEYS.leader, 'pg2'), 'KN0233'],
  ['a primary may be unguarded', ({ store }) => store.write(KEYS.unguarded('pg2'), '{"reign":1}'), 'KN0233'],
  ['another member has undone it', (rig) => rig.stop().releaseAbandoned(), 'KN0237'],
])('a prepared restore is rolled back if %s', async (_, happen, code) => {
  const rig = await Rig.start();
  rig.during.set('recover', () => happen(rig));
  await expect(rig.run()).rejects.toMatchObject(failure(code));
  expect([await rig.state(), rig.promotions]).toEqual([UNCHANGED, 0]);
});

test('a restore that has lost its record does not stop the cluster', async () => {
  const rig = await Rig.start();
  rig.during.set('recover', () => rig.operations.markInterrupted(rig.current?.record().id ?? ''));
  await Promise.allSettled([rig.run()]);
  expect(JSON.stringify(rig.store.txns)).not.toContain(String.raw`\"phase\":\"stopping\"`);
  expect(await rig.state()).toEqual(UNCHANGED);
});

test('an exchange never overwrites a directory, and continues once it is gone', async () => {
  const rig = await Rig.start();
  rig.write('data.before-restore-r1', 'other');
  await expect(rig.run()).rejects.toMatchObject(failure('KN0234'));
  expect(await rig.state()).toMatchObject({ dirs: { data: 'old' }, phase: 'switching', mayExpire: false });
  await expect(rig.stop().releaseAbandoned()).rejects.toMatchObject(failure('KN0240'));

  rmSync(`${rig.dir}/data.before-restore-r1`, { recursive: true });
  await rig.run();
  expect(await rig.state()).toEqual(RESTORED);
});

describe.each<[string, (text: string) => string]>([
  ['is empty', () => ''],
  ['is truncated', (text) => text.slice(0, 40)],
  ['is from a newer version', (text) => text.replace('"version":1', '"version":2')],
  [
    'has an invalid list of moves',
    (text) => JSON.stringify({ ...JSON.parse(text), exchange: { moves: [{}], done: 0 } }),
  ],
])('a journal that %s', (_, damage) => {
  const abort = (host: Instance, operation: RunningOperation) => undoRestore(host, 'abort', operation);
  const start = (host: Instance, operation: RunningOperation) =>
    startRestore(host, { target: { kind: 'latest', value: '' } }, operation);

  /** Returns a check that the file is still as it was. */
  function damageJournal({ dir }: Rig): () => void {
    const text = damage(readFileSync(`${dir}/journal.json`, 'utf8'));
    writeFileSync(`${dir}/journal.json`, text);
    return () => expect(readFileSync(`${dir}/journal.json`, 'utf8')).toBe(text);
  }

  test.each([
    ['a new restore', start],
    ['a resumption', resumeRestore],
    ['an abort', abort],
  ])('stops %s once the data has been exchanged', async (_name, act) => {
    const { rig } = await withCommitInFlight();
    const expectKept = damageJournal(rig);
    await expect(rig.operate(act)).rejects.toMatchObject(failure('KN0243'));
    expect(await rig.state()).toMatchObject({ dirs: RESTORED.dirs, phase: 'switching' });
    expectKept();
  });

  test.each(['preparing', 'stopping'])('does not block an abort while the restore is %s', async (phase) => {
    const rig = await Rig.start();
    rig.store.write(KEYS.restore, rig.store.keys.get(KEYS.restore)?.value.replace('preparing', phase) ?? '');
    expect(await rig.state()).toMatchObject({ phase });
    const expectKept = damageJournal(rig);
    expect(await rig.operate((host) => undoKind(host, rig.view()))).toBe('abort');
    expect(await rig.operate(abort)).toMatchObject({ outcome: 'undone' });
    expect(await rig.state()).toEqual({ ...UNCHANGED, hasJournal: true });
    expectKept();
  });
});

async function withCommitInFlight() {
  const rig = await Rig.start();
  const held: Txn[] = [];
  rig.heldCommits = held;
  await expect(rig.run()).rejects.toMatchObject(failure('KN0234'));
  rig.heldCommits = undefined;
  return { rig, arrive: () => held.map((txn) => rig.store.apply(txn, 0).kind) };
}

test('a commit that arrives after the rollback has no effect', async () => {
  const { rig, arrive } = await withCommitInFlight();
  expect(await rig.run('rollBack')).toBe(true);
  expect(arrive()).not.toContain('done');
  expect(await rig.state()).toEqual(UNCHANGED);
});

test('a commit that arrives first prevents the rollback, and the restore can be completed', async () => {
  const { rig, arrive } = await withCommitInFlight();
  arrive();
  expect(await rig.run('rollBack')).toBe(false);
  await rig.run();
  expect(await rig.state()).toEqual(RESTORED);
});

test.each([
  ['complete', 'new', false],
  ['rollBack', 'old', true],
] as const)(
  'after an interrupted exchange of overwritten data, %s leaves the %s files',
  async (method, data, isMarked) => {
    const rig = await Rig.start({ overwritten: 'done' });
    writeFileSync(`${rig.dir}/unfinished`, 'clone\n');
    rig.heldCommits = [];
    await expect(rig.run()).rejects.toMatchObject(failure('KN0234'));
    rig.heldCommits = undefined;
    await rig.run(method);
    expect(await rig.state()).toEqual({ ...UNCHANGED, dirs: { data } });
    expect(existsSync(`${rig.dir}/unfinished`)).toBe(isMarked);
  },
);
