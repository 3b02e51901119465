// pg_waldump's messages and our own header fields, against the positions that each version of PostgreSQL reports.
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { lsn, type Lsn, lsnFromText } from '../../../src/core/model/lsn.ts';
import { MAJOR_VERSIONS } from '../../../src/core/basics/major-versions.ts';
import type { ReadableWal } from '../../../src/core/model/wal-report.ts';
import { summarize, WalSummary } from '../../../src/postgres/jobs/rewind/wal-summary.ts';
import { isInsideRecord, readableWal } from '../../../src/postgres/access/wal/readable-wal.ts';
import type { WalScan } from '../../../src/postgres/access/formats/segment-run.ts';
import { PAGE_BYTES, roundDown, segmentName, segmentSize } from '../../../src/postgres/access/formats/wal-segments.ts';
import { type Waldump, waldumpOf } from '../../../src/postgres/access/wal/waldump.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';

const SEGMENT = 1_048_576n;
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, max_wal_size: '1GB', autovacuum: 'off' } };

describe.for(MAJOR_VERSIONS.map(({ major }) => major))('the WAL of PostgreSQL %i', (majorVersion) => {
  const binDir = binDirOf(majorVersion);
  const check = test.skipIf(binDir === undefined);
  let bench: PostgresBench | undefined;
  let member: PostgresMember;
  /** The ends of records, in this order. `long` spans the boundary between two processes' parts. */
  let ends: Readonly<Record<'first' | 'switched' | 'short' | 'long' | 'last', Lsn>>;

  async function position(call: string): Promise<Lsn> {
    const [row] = await member.sql(`SELECT ${call} AS lsn`);
    return lsnFromText(String(row?.['lsn'])) ?? expect.unreachable();
  }
  const write = (bytes: number): Promise<Lsn> => position(`pg_logical_emit_message(false, 't', repeat('x', ${bytes}))`);
  const commit = (): Promise<unknown> => member.sql(`SELECT pg_logical_emit_message(true, 't', 'x')`);
  const pathOf = (at: bigint, timeline = 1): string =>
    join(member.options.dataDir, 'pg_wal', segmentName(timeline, at, SEGMENT));
  const waldump = (): Waldump =>
    waldumpOf({
      binaries: { dir: binDir ?? '', majorVersion },
      options: member.options,
      deadline: deadlineIn(realClock, 20_000),
    });
  const scanOf = (more: Partial<WalScan>): WalScan => ({
    dataDir: member.options.dataDir,
    segmentBytes: SEGMENT,
    timeline: 1,
    from: ends.first,
    ...more,
  });
  const read = (more: Partial<WalScan> = {}): Promise<ReadableWal> => readableWal(waldump(), scanOf(more));
  const checked = async (): Promise<ReadableWal | undefined> => (await member.done({ kind: 'checkWal' })).readable;

  /** Changes the segment that holds a position, until the test ends. */
  async function edit(at: bigint, change: (bytes: Buffer, offset: number) => Buffer): Promise<void> {
    const bytes = await readFile(pathOf(at));
    onTestFinished(() => writeFile(pathOf(at), bytes));
    await writeFile(pathOf(at), change(Buffer.from(bytes), Number(at % SEGMENT)));
  }
  const flip = (at: bigint): Promise<void> =>
    edit(at, (bytes, offset) => bytes.fill(bytes.readUInt8(offset) ^ 0x10, offset, offset + 1));
  const truncate = (at: bigint): Promise<void> => edit(at, (bytes, offset) => bytes.subarray(0, offset));
  const zero = (at: bigint): Promise<void> => edit(at, (bytes, offset) => bytes.fill(0, offset));
  async function remove(at: bigint): Promise<void> {
    await rename(pathOf(at), `${pathOf(at)}.partial`);
    onTestFinished(() => rename(`${pathOf(at)}.partial`, pathOf(at)));
  }
  async function makeUnreadable(at: bigint): Promise<void> {
    await remove(at);
    await mkdir(pathOf(at));
    onTestFinished(() => rm(pathOf(at), { recursive: true }));
  }

  beforeAll(async () => {
    if (binDir === undefined) return;
    bench = new PostgresBench();
    member = await bench.member('a', {
      binDir,
      initdbOptions: ['--no-sync', '--wal-segsize=1', '--auth=scram-sha-256'],
    });
    await member.done({ kind: 'bootstrap', settings });
    await member.done({ kind: 'startPrimary', settings });
    await member.sql(
      `SELECT pg_create_physical_replication_slot('keep', true)`,
      'SELECT pg_switch_wal()',
      'CHECKPOINT',
    );
    const first = await write(10);
    const switched = roundDown((await position('pg_switch_wal()')) + SEGMENT, SEGMENT);
    const short = await write(20_000);
    const long = await write(9_000_000);
    await member.sql('CREATE TABLE t AS SELECT generate_series(1, 150000)');
    const last = await write(10);
    await commit();
    ends = { first, switched, short, long, last };
    await member.server.kill(5_000);
    await writeFile(pathOf(last), (await readFile(pathOf(last))).fill(0, Number(last % SEGMENT)));
  }, 60_000);
  afterAll(() => bench?.close());

  check('is readable up to its last record', async () => {
    expect(await checked()).toEqual({ timeline: 1, lsn: ends.last, nextEndLsn: ends.last });
    for (const until of Object.values(ends)) expect((await read({ until })).lsn).toBe(until);
    // The search for the last record passes the padding of the WAL switch.
    expect(await read({ until: lsn(ends.switched + 9n * PAGE_BYTES) })).toMatchObject({ lsn: ends.short });
    const summary = new WalSummary();
    const range = { timeline: 1, begin: ends.first, end: ends.short };
    expect(await summarize(summary, range, member.options.dataDir, waldump())).toBeUndefined();
    expect(summary.records).toBe(2);
  });

  check.each([
    ['a flipped bit', flip, 50_000n],
    ['a foreign system identifier', flip, 24n],
    ['a wrong segment size', flip, 32n],
    ['a short segment', truncate, 50_000n],
    ['an empty segment', truncate, 0n],
    ['a zero-filled segment', zero, 0n],
    ['a missing segment', remove, 0n],
    ['an unreadable segment', makeUnreadable, 0n],
  ])('ends before a record with %s', async (_, damage, offset) => {
    await damage(roundDown(ends.long - SEGMENT, SEGMENT) + offset);
    expect(await checked()).toEqual({ timeline: 1, lsn: ends.short, nextEndLsn: ends.long });
  });

  check('ends at a wrong timeline on the last page', async () => {
    const page = roundDown(ends.last - 1n, PAGE_BYTES);
    await flip(page + 4n);
    expect((await checked())?.lsn).toBeLessThanOrEqual(page);
  });

  check('ends at the redo point if its segment is empty', async () => {
    await truncate(roundDown(ends.first, SEGMENT));
    expect(await segmentSize(join(member.options.dataDir, 'pg_wal'))).toBe(SEGMENT);
    expect((await checked())?.lsn).toBeLessThan(ends.first);
  });

  check('gives no result if no record has a known format', async () => {
    await edit(ends.first, (bytes) => bytes.fill(0x5a, 40));
    expect(await member.run({ kind: 'checkWal' })).toMatchObject({ kind: 'failed' });
  });

  check('shows whether a position is inside a record, also while that arrives', async () => {
    const isInside = (at: bigint): Promise<boolean> =>
      isInsideRecord(waldump(), scanOf({ from: roundDown(at, SEGMENT) }), lsn(at));
    const verdicts = (): Promise<boolean[]> =>
      Promise.all([ends.short, ends.long, ends.short - 800n, ends.short + 80_000n].map((at) => isInside(at)));
    expect(await verdicts()).toEqual([false, false, true, true]);
    await zero(ends.short + 200_000n);
    expect(await verdicts()).toEqual([false, false, true, true]);
  });

  check('shows after a crash recovery where it had ended', async () => {
    await member.done({ kind: 'recoverCrash' });
    const { data } = await member.observe();
    const end = data.kind === 'cluster' ? data.control.beforeCheckpointLsn : undefined;
    expect(end).toBeGreaterThanOrEqual(ends.last);
    expect(end).toBeLessThan(ends.last + 10n * PAGE_BYTES);
    await rm(join(member.options.dataDir, 'standby.signal'));
  });

  check('continues after a record that a crash abandoned', async () => {
    await member.done({ kind: 'startPrimary', settings });
    await member.sql('SELECT pg_switch_wal()');
    const from = await write(10);
    const torn = roundDown((await write(400_000)) - 200_000n, PAGE_BYTES);
    await commit();
    await member.server.kill(5_000);
    await writeFile(pathOf(torn), (await readFile(pathOf(torn))).fill(0, Number(torn % SEGMENT)));
    await member.done({ kind: 'startPrimary', settings });
    const until = await write(10);
    await commit();
    await member.server.kill(5_000);
    expect((await read({ from, until })).lsn).toBe(until);
    expect(await isInsideRecord(waldump(), scanOf({ from: roundDown(from, SEGMENT) }), until)).toBe(false);
  });

  check('follows a record into the segment of a fork, on the newer timeline', async () => {
    await member.done({ kind: 'startPrimary', settings });
    const beforeFork = await write(1_100_000);
    await commit();
    await member.server.kill(5_000);
    await member.done({ kind: 'startStandby', follow: undefined, settings });
    await member.sql('SELECT pg_promote()');
    const end = await write(10);
    await commit();
    await member.server.kill(5_000);
    await rm(pathOf(beforeFork));
    expect((await read({ timeline: 2 })).lsn).toBeGreaterThan(end);
  });
});
