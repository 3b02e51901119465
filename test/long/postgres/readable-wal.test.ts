import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { type Lsn, LSN_ZERO, lsnFromText } from '../../../src/core/model/lsn.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';
import { lacksRecord } from '../../../src/core/election/wal-evidence.ts';

const SEGMENT = 16n * 1024n * 1024n;
const settings = { ...SETTINGS, exitsAfterCrash: true };
const WAIT = { timeout: 20_000 };

/** Commits a record of this size, and returns its end. */
async function write(member: PostgresMember, bytes: number): Promise<Lsn> {
  const [row] = await member.sql(`SELECT pg_logical_emit_message(true, 't', repeat('x', ${bytes})) AS lsn`);
  return lsnFromText(String(row?.['lsn'])) ?? LSN_ZERO;
}

async function flip({ options }: PostgresMember, at: bigint): Promise<void> {
  const file = await open(join(options.dataDir, 'pg_wal', segmentName(1, at, SEGMENT)), 'r+');
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, Number(at % SEGMENT));
  await file.write(Buffer.of(buffer.readUInt8() ^ 0x10), 0, 1, Number(at % SEGMENT));
  await file.close();
}

async function lacks(member: PostgresMember, lsn: Lsn, timeline = 1): Promise<boolean | undefined> {
  const { readable } = await member.done({ kind: 'checkWal' });
  return readable && lacksRecord(readable, { timeline, lsn });
}

describe.each([15, 18])('readable WAL on PostgreSQL %i', (version) => {
  const binDir = binDirOf(version);
  const check = test.skipIf(binDir === undefined);

  async function startPair(): Promise<readonly [PostgresMember, PostgresMember]> {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const a = await bench.member('a', { binDir });
    const b = await bench.member('b', { binDir });
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
    await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
    await b.streams();
    return [a, b];
  }

  check('crosses segments and timelines, and ends at a flipped bit', async () => {
    const [a, b] = await startPair();
    expect(await a.sql('SHOW restart_after_crash')).toEqual([{ restart_after_crash: 'off' }]);
    await b.sql('SELECT pg_wal_replay_pause()');
    await a.sql('CREATE TABLE t AS SELECT generate_series(1, 50000)', 'SELECT pg_switch_wal()');
    const commit = await write(a, 17_000_000);
    await a.sql('SELECT pg_switch_wal()');
    const { flushLsn } = await a.primaryStatus();
    await expect.poll(async () => (await b.standbyStatus()).receivedLsn, WAIT).toBeGreaterThanOrEqual(flushLsn);
    await a.server.kill(5_000);
    expect((await a.observe()).exitedAfterCrash).toBe(false);
    expect(await lacks(a, flushLsn)).toBe(false);
    const page = commit - (commit % 8_192n) - 8_192n;
    // Each field of a page header, a record's data, and a record's length, back link and checksum.
    for (const at of [
      page,
      page + 2n,
      page + 4n,
      page + 8n,
      page + 16n,
      page + 99n,
      commit,
      commit + 8n,
      commit + 20n,
    ]) {
      await flip(a, at);
      expect(await lacks(a, flushLsn)).toBe(true);
      await flip(a, at);
    }

    const promote = { kind: 'promote', term: 2, aboveTimeline: 2, settings, checksBacklog: true } as const;
    await b.done({ kind: 'cutOff', settings });
    await flip(b, page + 99n);
    expect((await b.problem(promote)).code).toBe('KN8321');
    await flip(b, page + 99n);
    await b.done(promote);
    const end = await write(b, 100);
    await b.server.kill(5_000);
    expect(await lacks(b, end, 3)).toBe(false);
  });

  check.each([
    ['is still behind', 100],
    ['has overtaken it', 500_000],
    ['has overtaken it with a long record', 8_000_000],
  ])('a standby notices a primary that went backwards and %s', async (_, bytes) => {
    const [a, b] = await startPair();
    const end = await write(a, 200_000);
    await expect.poll(async () => (await b.standbyStatus()).replayedLsn, WAIT).toBeGreaterThan(end);
    await a.server.kill(5_000);
    await flip(a, (end - 200n) | 63n);
    await b.done({ kind: 'cutOff', settings });
    await a.done({
      kind: 'startPrimary',
      settings: { ...settings, parameters: { ...settings.parameters, restart_after_crash: 'on' } },
    });
    expect(await a.sql('SHOW restart_after_crash')).toEqual([{ restart_after_crash: 'on' }]);
    await write(a, bytes);
    await b.done({ kind: 'follow', follow: a.asTarget(undefined), settings });
    await expect.poll(() => b.observe(), WAIT).toMatchObject({ isAheadOfPrimary: true });
    await b.server.kill(5_000);
    await expect
      .poll(async () => {
        b.restartAgent();
        return (await b.observe()).isAheadOfPrimary;
      }, WAIT)
      .toBe(true);
  });
});
