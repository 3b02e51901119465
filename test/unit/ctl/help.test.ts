import { expect, test } from 'vitest';
import { declarationOf, nameOf } from '../../../src/cli/add-command.ts';
import { commandsBelow } from '../../../src/cli/help.ts';
import { ctlProgram } from '../../../src/cli/program.ts';
import { isDestructive, OTHER_WORDS } from '../../../src/cli/suggestions.ts';
import { FakeTerminal } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const program = ctlProgram({
  terminal: new FakeTerminal(),
  ownVersion: () => '',
  open: () => Promise.reject(new Error('not to be run')),
  done: () => {},
});

const COMMANDS = new Map(commandsBelow(program).map((command) => [nameOf(command), command]));
const DESTRUCTIVE = new Set(commandsBelow(program).filter(isDestructive).map(nameOf));
const helpOf = (name: string): string => COMMANDS.get(name)?.helpInformation().replaceAll(/\s+/g, ' ') ?? '';

// test/unit/docs/links.test.ts checks that the pages and their sections exist.
test("the help names the command's page of the manual, or else its group's", () => {
  expect(helpOf('backup drill')).toContain('docs/backup/backups.md#');
  expect(helpOf('backup status')).toMatch(/docs\/backup\/backups\.md $/);
});

test.each(['failover', 'restore', 'setup recover', 'upgrade', 'promote-cluster', 'reinit'])(
  'the help of %s says that commits can be lost, before its options',
  (name) => {
    expect(helpOf(name)).toMatch(/Data at risk: .*commit.* Way back: .* Options:/i);
  },
);

test('the commands and options that a caution names exist', () => {
  const quoted = /"kornakctl ([a-z -]+?)(?: (--[a-z-]+))?"/g;
  const flagsOf = (name: string): unknown[] => COMMANDS.get(name)?.options.map(({ long }) => long) ?? [];
  for (const [name, command] of COMMANDS) {
    const text = Object.values(declarationOf(command).caution ?? {})
      .join(' ')
      .replaceAll(/\s+/g, ' ');
    for (const [, other = '', flag = '--json'] of text.matchAll(quoted)) expect(flagsOf(other), other).toContain(flag);
    for (const [flag] of text.replaceAll(quoted, '').matchAll(/--[a-z-]+/g)) expect(flagsOf(name)).toContain(flag);
  }
});

test('the help shows -c where it applies, and where to put it if the command has its own', () => {
  expect(helpOf('backup create')).toContain('Global options: -c, --config-file');
  expect(helpOf('query')).toContain('Global options (put them before "query"): -c, --config-file');
  expect(helpOf('setup apply')).not.toContain('--config-file');
});

test('an empty list is not shown as a default', () => {
  expect([...COMMANDS.keys()].filter((name) => helpOf(name).includes('default: []'))).toEqual([]);
  expect(helpOf('backup create')).toContain('default: "full"');
});

test('recover asks the member that --member-url names', async () => {
  const { session } = await runCtl(['recover', 'batman', '--plan', '--member-url', 'http://127.0.0.9:8008']);
  expect(JSON.stringify(session.calls)).toContain('127.0.0.9:8008');
});

test('similar commands name each other in their help', () => {
  const shownBy = (name: string): string | undefined => helpOf(name).split('Similar commands:')[1];
  expect(shownBy('recover')).toContain('setup recover Continue after etcd');
  for (const [name, command] of COMMANDS)
    for (const other of declarationOf(command).similar ?? [])
      expect(shownBy(other), other).toContain(`${name} ${command.summary()}`);
});

async function suggested(line: string): Promise<readonly string[]> {
  const { code, session } = await runCtl(line.split(' '));
  const text = session.terminal.talkLines.join('\n');
  expect([code, text]).toEqual([2, expect.stringContaining('unknown command')]);
  return [...text.matchAll(/^ {4}kornakctl (.+?): /gm)].map(([, name = '']) => name);
}

test.each([
  ['update cluster.yml --all', ['setup update']],
  ['init', ['setup init']],
  ['reboot', ['setup update', 'restart']],
  ['status', ['list', 'doctor']],
  ['drill', ['backup drill', 'setup drill']],
  ['runbook', ['alerts runbook']],
  ['unpause', ['resume']],
  ['setup upgrade', ['setup update', 'upgrade']],
  ['backup restore', ['restore']],
  ['lsit', ['list']],
  ['swichover', ['switchover']],
  ['edit_config', ['edit-config']],
  ['restoer', ['restore']],
  ['REINIT', ['reinit']],
  ['setup aply', ['setup apply']],
  ['update --help', ['setup update']],
  ['help update', ['setup update']],
  ['setup upgrade -h', ['setup update', 'upgrade']],
  ['user add', ['user create']],
  ['user status', []],
  ['pgbouncer pause', []],
  ['pgbouncer restart', []],
  ['start', []],
  ['constructor', []],
])('"%s" leads to %j', async (line, names) => {
  expect(await suggested(line)).toEqual(names);
});

test.each([
  'remote',
  'remover',
  'store',
  'reinstall',
  'degrade',
  'fallover',
  'user crop',
  'backup empire',
  'setup discover',
  'user remove',
  'backup remove',
  'database restore',
  'pgbouncer upgrade',
])('"%s" is another word, and leads to nothing destructive', async (line) => {
  expect((await suggested(line)).filter((name) => DESTRUCTIVE.has(name))).toEqual([]);
});

test.each(['--help', 'help', 'help setup', 'setup --help', 'setup help apply', 'sessions shop --help'])(
  '"%s" prints the help',
  async (line) => {
    const { code, session } = await runCtl(line.split(' '));
    expect([code, session.terminal.talkLines]).toEqual([0, []]);
  },
);

test.each(['sessions kill --pid 7', 'sessions --pid=7'])('"%s" names the commands that take --pid', async (line) => {
  const { code, session } = await runCtl(line.split(' '));
  expect([code, session.terminal.talkLines.join()]).toEqual([2, expect.stringContaining('"sessions cancel"')]);
});

test('other words lead to commands that exist, and to a destructive one only by its own name', () => {
  for (const [words, names] of OTHER_WORDS)
    for (const name of names)
      expect([COMMANDS.has(name), DESTRUCTIVE.has(name) && !words.endsWith(` ${name}`)], name).toEqual([true, false]);
});
