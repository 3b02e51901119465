import type { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { examplesOf } from '../../../src/cli/help.ts';
import { ctlProgram } from '../../../src/cli/program.ts';
import { durationForApi } from '../../../src/ctl/time-options.ts';
import { parseTypedDuration } from '../../../src/ctl/typed-duration.ts';
import { parseLooseTime } from '../../../src/ctl/typed-time.ts';
import { BATMAN, FakeTerminal, member } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const newProgram = (): Command =>
  ctlProgram({
    terminal: new FakeTerminal(),
    ownVersion: () => '',
    open: () => Promise.reject(new Error('not to be run')),
    done: () => {},
  });
const shownIn = (parent: Command): Command[] =>
  parent
    .createHelp()
    .visibleCommands(parent)
    .filter((it) => parent.commands.includes(it));
const leavesOf = (command: Command): Command[] =>
  command.commands.length === 0 ? [command] : shownIn(command).flatMap(leavesOf);

/** The arguments and flags that the command's action receives. */
async function parsed(line: string): Promise<unknown[]> {
  const program = newProgram();
  let received: unknown[] = [];
  for (const command of leavesOf(program)) command.action((...args) => void (received = args.slice(0, -1)));
  const words = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  await program.parseAsync(words, { from: 'user' });
  return received;
}

test('every command has an example, and every example parses', async () => {
  const lacking = leavesOf(newProgram()).filter((command) => !command.helpInformation().includes('Examples:'));
  expect(lacking.map((command) => command.name())).toEqual([]);
  for (const line of examplesOf(newProgram()))
    await expect(parsed(line.replace('kornakctl ', '')), line).resolves.not.toEqual([]);
}, 30_000);

test('--version needs no configuration', async () => {
  const { code, opened, session } = await runCtl(['--version']);
  expect([code, opened, session.terminal.text]).toEqual([0, undefined, 'kornakctl version 1.2.3']);
});

test.each([
  ['restart pg1 --cluster shop', 'restart shop pg1'],
  ['restart --cluster shop -m pg1 -m pg2', 'restart shop pg1 pg2'],
  ['reinit -m pg1 shop', 'reinit shop pg1'],
  ['flush --cluster shop pg1 restart', 'flush shop pg1 restart'],
  ['list --cluster a --cluster b', 'list a b'],
  ['explain last-failover --cluster shop', 'explain last-failover shop'],
  ['divergence show ID --cluster shop -m pg1', 'divergence show shop pg1 ID'],
  ['routing forget proxy --cluster shop', 'routing forget proxy shop'],
  ['sessions --cluster shop', 'sessions list shop'],
  ['restore --undo --cluster shop -m pg1 --format json', 'restore shop --undo --member pg1 --json'],
  [
    'sessions end --pid 7 --started "2026-05-01 05:00:00.1234+02"',
    'sessions end --pid 7 --started 2026-05-01T03:00:00.123400Z',
  ],
  ['topology -f json', 'topology --json'],
  ['doctor --format pretty', 'doctor'],
])('"%s" means "%s"', async (line, same) => {
  expect(await parsed(line)).toEqual(await parsed(same));
});

test.each([
  'pause a --cluster b',
  'pause --cluster a --cluster b',
  'restart -m pg1',
  'flush --cluster a',
  'doctor -f xml',
  'tune --dry-run --apply',
  'tune --restart --dry-run',
])('"%s" is wrong usage', async (line) => {
  expect(await runCtl(line.split(' '))).toMatchObject({ code: 2, opened: undefined });
});

test.each([
  'switchover',
  'failover --candidate postgresql1 --force',
  'restart batman',
  'reload batman',
  'reinit batman postgresql1 --force',
  'demote-cluster --host h',
  'remove batman',
])('"%s --dry-run" asks and changes nothing', async (line) => {
  const { code, session } = await runCtl([...line.split(' '), '--dry-run']);
  expect([code, session.terminal.text]).toEqual([0, expect.stringContaining('Dry run: would')]);
  expect(session).toMatchObject({ calls: [], written: [], configs: [], removed: [], terminal: { questions: [] } });
  expect(await session.dcs.operations('batman').list()).toEqual([]);
});

const SCHEDULED = '2030-01-01T00:00:00+00:00';

test.each([
  ['pause --wait', {}, 'would pause'],
  ['resume', { config: '{"pause":true}' }, 'would resume'],
  ['flush batman restart', {}, 'would do nothing'],
  [
    'flush batman restart --force',
    { 'members/postgresql1': member(35431, 'replica', `,"scheduled_restart":{"schedule":"${SCHEDULED}"}`) },
    'restart of postgresql1',
  ],
  ['flush batman switchover', { failover: `{"leader":"postgresql0","scheduled_at":"${SCHEDULED}"}` }, 'would cancel'],
  ['restart batman --rolling --force', {}, 'would restart'],
  [
    'promote-cluster --take-over-archive --force',
    { config: '{"standby_cluster":{"host":"far"}}', 'members/postgresql0': member(35430, 'standby_leader') },
    'would promote',
  ],
  ['tune --memory 8GB --cores 4 --force', {}, 'shared_buffers'],
])('"%s --dry-run" only reads', async (line, keys, text) => {
  const { code, session } = await runCtl([...line.split(' '), '--dry-run'], {
    clusters: { batman: { ...BATMAN, ...keys } },
  });
  expect([code, session.terminal.text]).toEqual([0, expect.stringContaining(text)]);
  expect(session.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
  expect(session).toMatchObject({ written: [], configs: [], terminal: { questions: [] } });
  expect(await session.dcs.operations('batman').list()).toEqual([]);
});

test.each(['reinit batman postgresql1', 'demote-cluster --host h'])(
  'a refused "%s" keeps its exit code, and is recorded as failed',
  async (line) => {
    const { code, session } = await runCtl([...line.split(' '), '--force']);
    expect(code).toBe(0);
    expect(await session.dcs.operations('batman').list()).toMatchObject([
      { state: 'failed', problem: { code: 'KN0061' } },
    ]);
  },
);

test('flush -m selects members', async () => {
  const due = `,"scheduled_restart":{"schedule":"${SCHEDULED}"}`;
  const members = {
    'members/postgresql0': member(35430, 'primary', due),
    'members/postgresql1': member(35431, 'replica', due),
  };
  const { session } = await runCtl('flush --cluster batman -m postgresql1 restart --dry-run'.split(' '), {
    clusters: { batman: { ...BATMAN, ...members } },
  });
  expect(session.terminal.text).toMatch(/restart of postgresql1$/);
});

test.each([
  ['2026-03-29T02:30', '2026-03-29T00:30:00.000Z'],
  ['2026-10-25T02:30', '2026-10-25T00:30:00.000Z'],
])('%s, when the clocks change, means what it did in 0.3.0', (text, expected) => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(parseLooseTime(text, new Date(), 'future')).toBe(expected);
});

test('durations', () => {
  for (const text of ['5400', '5400s', '90m', '90min', '1.5h', '1h30m', '1 hour and 30 minutes', '5400000ms'])
    expect(parseTypedDuration(text), text).toBe(5_400_000);
  for (const text of ['', 'soon', '5 months', '1h30', 'm']) expect(parseTypedDuration(text), text).toBeUndefined();
  expect(parseTypedDuration('010s')).toBe(8_000);
  expect(['5m', '5min', '30', 'soon'].map(durationForApi)).toEqual(['300000ms', '5min', '30', 'soon']);
});

test.each([
  ['10 minutes ago', 'past', '2026-05-10T11:50'],
  ['10m', 'past', '2026-05-10T11:50'],
  ['yesterday 17:30', 'past', '2026-05-09T17:30'],
  ['17:30', 'past', '2026-05-09T17:30'],
  ['2026-05-01', 'past', '2026-05-01T00:00'],
  ['2026-05-01 03:00 UTC', 'past', '2026-05-01T03:00Z'],
  ['3:00', 'future', '2026-05-11T03:00'],
  ['tomorrow 03:00', 'future', '2026-05-11T03:00'],
  ['in 2 hours', 'future', '2026-05-10T14:00'],
] as const)('"%s" in the %s is %s', (text, direction, expected) => {
  expect(new Date(parseLooseTime(text, new Date('2026-05-10T12:00'), direction))).toEqual(new Date(expected));
});
