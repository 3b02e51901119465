import { expect, it } from 'vitest';
import { journalNote } from '../../../src/features/monitor/cli/show-logs.ts';
import { readServiceJournal, type RunTool, type ToolOutput } from '../../../src/features/monitor/logs/journal.ts';
import type { LogWindow } from '../../../src/features/monitor/logs/logs.ts';

const ALL: LogWindow = { sinceMs: undefined, untilMs: undefined, lines: 100, after: undefined };
const EMPTY = { stdout: '' };
/** The messages of systemd 252. */
const NO_MATCH = { stdout: '', failure: 'Failed to add filter for units: No data available' };
const DENIED = { stdout: '', failure: 'No journal files were opened due to insufficient permissions.' };
const TIMED_OUT = { stdout: '', failure: 'no answer within 3 s' };

type Host = Partial<Record<'entries' | 'systemJournal' | 'units', ToolOutput>>;

function host({
  entries = NO_MATCH,
  systemJournal = EMPTY,
  units = { stdout: 'etcd.service loaded\n' },
}: Host): RunTool {
  return (program, args) => {
    if (program === 'systemctl') return Promise.resolve(units);
    return Promise.resolve(args.includes('--system') ? systemJournal : entries);
  };
}

it.each<[string, Host, string]>([
  ['the account can read no journal', { entries: DENIED, systemJournal: DENIED }, 'as root'],
  ['the account can read only its own journal', { systemJournal: DENIED }, 'as root'],
  ['journalctl fails', { entries: TIMED_OUT }, 'no answer'],
])('returns a note if %s', async (_, given, text) => {
  expect((await readServiceJournal('*etcd*', ALL, host(given)))?.note).toContain(text);
});

it.each<[string, Host]>([
  ['the host has no systemd', { entries: EMPTY, units: EMPTY }],
  ['the host has no such unit', { entries: DENIED, systemJournal: DENIED, units: EMPTY }],
  ['the unit has logged nothing', {}],
  ['the unit has logged nothing in that time', { entries: EMPTY }],
])('says nothing if %s', async (_, given) => {
  expect(await readServiceJournal('*etcd*', ALL, host(given))).toBeUndefined();
});

it.each([
  [DENIED, [expect.stringContaining(`journalctl -u '*etcd*' -u '*haproxy*'`)]],
  [TIMED_OUT, []],
])('sums up only missing access in one line for all members: %o', async (entries, lines) => {
  const found = await readServiceJournal('*etcd*', ALL, host({ entries }));
  const notes = (['etcd', 'haproxy'] as const).map((source) => ({
    source,
    text: '',
    is_journal_denied: found?.isJournalDenied,
  }));
  expect(journalNote([{ notes }, { notes }, { notes }])).toEqual(lines);
});

it('keeps its position if journalctl fails while the log is followed', async () => {
  const positions = { '*etcd*': 5_000 };
  const logs = await readServiceJournal(
    '*etcd*',
    { ...ALL, after: { atMs: 9, positions } },
    host({ entries: TIMED_OUT }),
  );
  expect(logs).toMatchObject({ positions, note: expect.stringContaining('no answer') as string });
});
