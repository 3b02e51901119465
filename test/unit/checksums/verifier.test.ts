// Runs passes over files of unused pages, with a simulated clock and etcd.
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ChecksumRecord } from '../../../src/features/checksums/record.ts';
import { TURN, Verifier } from '../../../src/features/checksums/verifier.ts';
import { knownDamage } from '../../../src/postgres/observe/health/known-damage.ts';
import { overwrite, PAGE_BYTES } from '../../support/overwrite.ts';

const MB = 2 ** 20;
const DAY_MS = 86_400_000;
const FILE = 'base/5/100';

class Rig {
  readonly dir = mkdtempSync(join(tmpdir(), 'kornak-pass-'));
  readonly stored = new Map<string, object | undefined>();
  readonly status = { state: 'running', isPaused: false, leader: 'a' };
  readonly layout = {
    pageBytes: PAGE_BYTES,
    pagesPerFile: 131_072,
    versionDir: 'PG_15_1',
    hasChecksums: true,
    isSettled: true,
  };
  operations: readonly object[] = [];
  nowMs = 0;
  turns = 0;
  onSleep = (): unknown => undefined;

  /** Its first pass is due in an hour, and takes 4 s. */
  static async create(): Promise<Rig> {
    const rig = new Rig();
    onTestFinished(() => rmSync(rig.dir, { recursive: true }));
    for (const dir of ['global', 'base/5', 'pg_tblspc']) mkdirSync(join(rig.dir, dir), { recursive: true });
    for (const file of ['PG_VERSION', 'base/5/t3_100']) writeFileSync(join(rig.dir, file), Buffer.alloc(PAGE_BYTES, 1));
    for (const file of [FILE, 'global/1262']) writeFileSync(join(rig.dir, file), Buffer.alloc(2 * MB));
    await rig.run(0);
    return rig;
  }

  get record(): ChecksumRecord {
    return this.stored.get('members/a') as ChecksumRecord;
  }

  write(block: number, byte: number): void {
    overwrite(join(this.dir, FILE), block * PAGE_BYTES, Buffer.alloc(PAGE_BYTES, byte));
  }

  /** Runs a new verifier, as after a restart. Returns how long it took. */
  async run(afterMs = DAY_MS): Promise<number> {
    this.nowMs += afterMs;
    const startMs = this.nowMs;
    await this.verifier().run();
    return this.nowMs - startMs;
  }

  verifier(): Verifier {
    const sql = () => Promise.resolve(this.layout);
    const member = { dataDir: this.dir, stateDir: this.dir, status: () => this.status, sql };
    return new Verifier(this.#context() as never, member as never);
  }

  #context() {
    const { stored } = this;
    const { signal } = new AbortController();
    const after = (ms: number, fire: () => void) => {
      this.nowMs += ms;
      this.onSleep();
      queueMicrotask(fire);
      return () => undefined;
    };
    return {
      name: 'a',
      signal,
      clock: { bootMs: () => this.nowMs, wallAt: () => new Date(this.nowMs).toISOString(), after },
      settings: () => ({ isEnabled: true, intervalMs: 14 * DAY_MS, bytesPerSecond: MB }),
      cluster: () => ({ isCurrent: true, view: { members: [{ name: 'a' }] } }),
      operations: { list: () => this.operations },
      publish: () => undefined,
      log: { log: () => undefined },
      keys: {
        get: (key: string) => stored.get(key) && { value: stored.get(key) },
        list: () => [...stored.values()].map((value) => ({ value })),
        update: (key: string, change: () => object) => stored.set(key, change()),
        hold: (key: string, value: object) => {
          if (stored.has(key)) return undefined;
          this.turns += 1;
          stored.set(key, value);
          return { lost: signal, release: () => stored.delete(key) };
        },
      },
    };
  }
}

test('a pass keeps to the rate, and the next one starts after half of the interval', async () => {
  const rig = await Rig.create();
  expect([await rig.run(), await rig.run(6 * DAY_MS), await rig.run()]).toEqual([4_000, 0, 4_000]);
  expect(rig.record).toMatchObject({ verified_ms: rig.nowMs, damaged: [] });
});

test.each<[string, (rig: Rig) => unknown]>([
  ['another member reads', (rig) => rig.stored.set(TURN, { member: 'b' })],
  ['torn pages may await a checkpoint', (rig) => (rig.layout.isSettled = false)],
  ['the data has no checksums', (rig) => (rig.layout.hasChecksums = false)],
  ['a tablespace is missing', (rig) => symlinkSync('gone', join(rig.dir, 'pg_tblspc/7'))],
])('the copy stays unchecked while %s', async (_, prepare) => {
  const rig = await Rig.create();
  prepare(rig);
  await rig.run();
  expect(rig.record.verified_ms).toBeUndefined();
});

test('a pass that keeps failing slows down to one attempt a day, and succeeds after the repair', async () => {
  const rig = await Rig.create();
  const verifier = rig.verifier();
  const attemptsIn = async (days: number): Promise<number> => {
    rig.turns = 0;
    for (const endMs = rig.nowMs + days * DAY_MS; rig.nowMs < endMs; rig.nowMs += 600_000) await verifier.run();
    return rig.turns;
  };
  symlinkSync('gone', join(rig.dir, 'pg_tblspc/7'));
  expect([await attemptsIn(2), await attemptsIn(2)]).toEqual([9, 2]);
  rmSync(join(rig.dir, 'pg_tblspc/7'));
  await attemptsIn(1);
  expect(rig.record.verified_ms).toBeDefined();
});

test.each<[string, (rig: Rig, isOn: boolean) => unknown]>([
  ['a backup', (rig, isOn) => (rig.operations = [{ kind: 'backup', state: isOn ? 'running' : 'succeeded' }])],
  ['a stop', (rig, isOn) => (rig.status.state = isOn ? 'stopping' : 'running')],
  ['maintenance mode', (rig, isOn) => (rig.status.isPaused = isOn)],
])('a pass gives way to %s, does not count, and continues later', async (_, interrupt) => {
  const rig = await Rig.create();
  rig.onSleep = () => interrupt(rig, true);
  expect([await rig.run(), await rig.run()]).toEqual([1_000, 0]);
  expect([rig.record.verified_ms, rig.stored.get(TURN)]).toEqual([undefined, undefined]);
  rig.onSleep = () => undefined;
  interrupt(rig, false);
  expect(await rig.run()).toBe(3_000);
  expect(rig.record.verified_ms).toBe(rig.nowMs);
});

test.each<[string, (rig: Rig) => unknown]>([
  ['its write ends', (rig) => rig.write(3, 0)],
  ['its table is truncated', (rig) => writeFileSync(join(rig.dir, FILE), '')],
  ['its table is dropped', (rig) => rmSync(join(rig.dir, FILE), { force: true })],
])('a page is not damaged if %s before the second read', async (_, change) => {
  const rig = await Rig.create();
  rig.write(3, 1);
  rig.onSleep = () => change(rig);
  await rig.run();
  expect(rig.record).toMatchObject({ verified_ms: rig.nowMs, damaged: [] });
});

test('damage stays listed until it is repaired, and a new pass then finds what the list left out', async () => {
  const rig = await Rig.create();
  for (const block of [0, 1, 2, 3, 200]) rig.write(block, 1);
  await rig.run();
  await rig.run();
  expect(rig.record.damaged.map(({ block }) => block)).toEqual([0, 1, 2, 3]);
  for (const block of [0, 1, 2, 3]) rig.write(block, 0);
  await rig.run();
  expect(rig.record.damaged).toEqual([{ file: FILE, block: 200 }]);
  rig.write(200, 0);
  await rig.run();
  expect(rig.record.damaged).toEqual([]);
});

test("another member's damaged pages are read at once, and its record expires after it has left", async () => {
  const rig = await Rig.create();
  rig.write(9, 1);
  rig.stored.set('members/b', { ...rig.record, member: 'b', damaged: [8, 9].map((block) => ({ file: FILE, block })) });
  await rig.run(0);
  expect(rig.record.damaged).toEqual([{ file: FILE, block: 9 }]);
  await rig.run(91 * DAY_MS);
  expect(rig.stored.get('members/b')).toBeUndefined();
});

test.each<[string, (rig: Rig) => unknown]>([
  [
    'a pass has seen the repair',
    (rig) => {
      rig.write(3, 0);
      return rig.run();
    },
  ],
  ['the data directory is replaced', (rig) => renameSync(join(rig.dir, 'base/5/t3_100'), join(rig.dir, 'PG_VERSION'))],
])('the agent knows of damage until %s', async (_, repair) => {
  const rig = await Rig.create();
  const place = { dataDir: rig.dir, stateDir: rig.dir };
  expect(await knownDamage(place)).toBeUndefined();
  rig.write(3, 1);
  await rig.run();
  expect(await knownDamage(place)).toBeDefined();
  await repair(rig);
  expect(await knownDamage(place)).toBeUndefined();
});

test('a new data directory is unchecked', async () => {
  const rig = await Rig.create();
  await rig.run();
  renameSync(join(rig.dir, 'base/5/t3_100'), join(rig.dir, 'PG_VERSION'));
  await rig.run();
  expect(rig.record.verified_ms).toBeUndefined();
});

test.each([
  ['dump', 4_000],
  ['switchover', 0],
])('a late pass beside a %s reads for %d ms', async (kind, ms) => {
  const rig = await Rig.create();
  rig.operations = [{ kind, state: 'running' }];
  expect(await rig.run(4 * DAY_MS)).toBe(ms);
});

test.each([true, false])('a member that has waited longer may go first, and does: %s', async (takesTurn) => {
  const rig = await Rig.create();
  rig.stored.set('members/b', { ...rig.record, member: 'b', since_ms: -DAY_MS });
  rig.onSleep = () => takesTurn && rig.stored.set(TURN, { member: 'b' });
  await rig.run();
  expect(rig.record.verified_ms).toBe(takesTurn ? undefined : rig.nowMs);
});
