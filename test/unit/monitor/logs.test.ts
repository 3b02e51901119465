import { appendFile, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { journalLogs } from '../../../src/features/monitor/logs/journal.ts';
import type { LogWindow } from '../../../src/features/monitor/logs/logs.ts';
import { type LogStyle, recordsIn } from '../../../src/features/monitor/logs/parse-log.ts';
import { readFiles, withRotated } from '../../../src/features/monitor/logs/read-files.ts';
import { logLine } from '../../../src/features/monitor/cli/show-logs.ts';

const NOON = Date.parse('2026-07-01T12:00:00Z');
const STYLE: LogStyle = { format: 'stderr', zone: 'Europe/Berlin', modifiedMs: NOON + 5_000 };
const ALL: LogWindow = { sinceMs: undefined, untilMs: undefined, lines: 100, after: undefined };

describe('timestamps', () => {
  it.each([
    ['2026-07-01 12:00:00.250 UTC [7] LOG:  a', 250, '[7] LOG:  a'],
    ['2026-07-01 14:00:00.250 CEST [7] LOG:  a', 250, '[7] LOG:  a'],
    ['2026-07-01 17:30:00 +0530 LOG:  a', 0, 'LOG:  a'],
    ['2026-07-01 09:00:00 -03 LOG:  a', 0, 'LOG:  a'],
    ['2026-07-01 14:00:00,007 INFO: a', 7, 'INFO: a'],
    ['2026-07-01 14:00:00,007 ERROR: a', 7, 'ERROR: a'],
    ['2026-07-01T15:00:00.123456+03:00 host haproxy[1]: a', 123, 'host haproxy[1]: a'],
    ['{"level":"warn","ts":"2026-07-01T12:00:00.500Z"}', 500, '{"level":"warn","ts":"2026-07-01T12:00:00.500Z"}'],
    [`${NOON / 1000}.042 LOG:  a`, 42, 'LOG:  a'],
    [
      'LOG:  last completed transaction was at log time 2020-01-01 00:00:00',
      5_000,
      expect.stringMatching(/^LOG/) as string,
    ],
  ])('reads %s', (line, offsetMs, text) => {
    expect(recordsIn(line, STYLE)).toEqual([{ atMs: NOON + offsetMs, text }]);
  });

  it('dates a syslog line from December in the year before a file from January', () => {
    const [record] = recordsIn('Dec 31 23:59:59 host haproxy: a', {
      ...STYLE,
      modifiedMs: new Date(2027, 0, 1).getTime(),
    });
    expect(record?.atMs).toBe(new Date(2026, 11, 31, 23, 59, 59).getTime());
  });

  it('keeps a statement together, even if it contains a timestamp', () => {
    const text = '2026-07-01 12:00:00 UTC STATEMENT:  select\n\t2020-01-01 00:00:00 UTC PANIC:  fake\n';
    expect(recordsIn(text, STYLE)).toHaveLength(1);
  });

  it('shows the message of a jsonlog record', () => {
    const line = JSON.stringify({ timestamp: '2026-07-01 12:00:00.000 UTC', error_severity: 'LOG', message: 'a' });
    expect(recordsIn(line, { ...STYLE, format: 'jsonlog' })).toEqual([{ atMs: NOON, text: 'LOG:  a' }]);
  });
});

describe('files', () => {
  const line = (second: number): string => `${new Date(NOON + second * 1000).toISOString()} entry ${second}\n`;
  async function logFile(text: string, name = 'test.log'): Promise<string> {
    const dir = await mkdtemp(join(tmpdir(), 'kornak-logs-'));
    onTestFinished(() => rm(dir, { recursive: true }));
    await writeFile(join(dir, name), text);
    return join(dir, name);
  }
  const read = async (path: string, window: Partial<LogWindow>) => {
    const found = await readFiles({ paths: await withRotated(path), format: 'stderr' }, { ...ALL, ...window });
    return {
      ...found,
      texts: found.records.map(({ text }) => text),
      after: { atMs: NOON, positions: found.positions },
    };
  };

  it('finds an early period in a file that is larger than one read', async () => {
    const path = await logFile(
      Array.from({ length: 20_000 }, (_, n) => line(n - 1e7).replace('\n', `${' '.repeat(300)}\n`)).join(''),
    );
    const at = (n: number): number => NOON + (n - 1e7) * 1000;
    const { records, isTruncated } = await read(path, { sinceMs: at(1_000), untilMs: at(1_002) });
    expect([records.map(({ atMs }) => atMs), isTruncated]).toEqual([[at(1_000), at(1_001), at(1_002)], false]);
    expect((await read(path, { sinceMs: at(0) })).isTruncated).toBe(true);
  });

  it('follows a file through a partial line, a rotation and a truncation, and shows each entry once', async () => {
    const path = await logFile(line(1) + line(2).slice(0, 30));
    const first = await read(path, {});
    await appendFile(path, line(2).slice(30));
    await rename(path, `${path}.1`);
    await writeFile(path, line(3) + line(4));
    const second = await read(path, { after: first.after });
    await writeFile(path, line(5));
    const third = await read(path, { after: second.after });
    expect([first.texts, second.texts, third.texts]).toEqual([
      ['entry 1'],
      ['entry 2', 'entry 3', 'entry 4'],
      ['entry 5'],
    ]);
  });

  it("takes earlier dates of the same log, and no other cluster's file", async () => {
    const path = await logFile('', 'postgresql-2026-07-01_000000.log');
    for (const name of ['postgresql-2026-06-30_000000.log', 'postgresql-15-main.log'])
      await writeFile(join(path, '..', name), '');
    expect((await withRotated(path)).map((each) => basename(each))).toEqual([
      basename(path),
      'postgresql-2026-06-30_000000.log',
    ]);
  });

  it("refuses a link, and a file that is not the server's", async () => {
    const path = await logFile(line(1));
    await symlink(path, `${path}-link`);
    await expect(readFiles({ paths: [`${path}-link`], format: 'stderr', refusesLinks: true }, ALL)).rejects.toThrow(
      'ELOOP',
    );
    await expect(readFiles({ paths: [path], format: 'stderr', ownerUid: 54_321 }, ALL)).rejects.toThrow(
      "PostgreSQL's account",
    );
  });
});

it('continues after the last journal entry that it has shown', () => {
  const entry = (us: number, message: unknown): string =>
    JSON.stringify({ __REALTIME_TIMESTAMP: String(NOON * 1000 + us), MESSAGE: message });
  const output = [entry(2, [104, 105]), entry(1, 'shown')].join('\n');
  const { records, positions } = journalLogs(output, 'u', {
    ...ALL,
    after: { atMs: NOON, positions: { u: NOON * 1000 + 1 } },
  });
  expect([records, positions]).toEqual([[{ atMs: NOON, text: 'hi' }], { u: NOON * 1000 + 2 }]);
});

it('prints control characters as text, and indents further lines', () => {
  const line = logLine(
    { time: new Date(NOON).toISOString(), member: 'a\u001B', source: 'agent', text: 'one\r\u0007\ntwo' },
    1,
  );
  expect(line.slice(24)).toBe('a\\u001b agent    one\\r\\u0007\n    two');
});
