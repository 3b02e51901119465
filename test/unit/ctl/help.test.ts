import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { CAUTIONS } from '../../../src/cli/help-cautions.ts';
import { SIMILAR_COMMANDS } from '../../../src/cli/help-similar.ts';
import { manualPageOf } from '../../../src/cli/help.ts';
import { MANUAL_PAGES } from '../../../src/cli/manual-pages.ts';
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

function commandsBelow(parent: Command, prefix = ''): (readonly [string, Command])[] {
  const shown = parent.createHelp().visibleCommands(parent);
  return parent.commands
    .filter((command) => shown.includes(command))
    .flatMap((it) => [[prefix + it.name(), it] as const, ...commandsBelow(it, `${prefix}${it.name()} `)]);
}

const COMMANDS = new Map(commandsBelow(program));
const helpOf = (name: string): string => COMMANDS.get(name)?.helpInformation().replaceAll(/\s+/g, ' ') ?? '';

// test/unit/docs/links.test.ts checks the sections within the pages.
test('the help of every command names a page of the manual that exists', () => {
  expect(COMMANDS.size).toBeGreaterThan(100);
  for (const [name, command] of COMMANDS) {
    const page = manualPageOf(command);
    expect(page, `add "${name}" to MANUAL_PAGES`).not.toBe(manualPageOf(program));
    expect(helpOf(name)).toContain(page);
    expect(existsSync(new URL(`../../../${page}`, import.meta.url)), page).toBe(true);
  }
});

test('no page or caution belongs to an unknown command', () => {
  expect(Object.keys({ ...MANUAL_PAGES, ...CAUTIONS }).filter((name) => !COMMANDS.has(name))).toEqual([]);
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
  for (const [name, { loss, wayBack }] of Object.entries(CAUTIONS)) {
    const text = `${loss} ${wayBack}`;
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

test.each(['--member-url', '--url'])('recover asks the member that %s names', async (flag) => {
  const { session } = await runCtl(['recover', 'batman', '--plan', flag, 'http://127.0.0.9:8008']);
  expect(JSON.stringify(session.calls)).toContain('127.0.0.9:8008');
});

test('similar commands name each other in their help', () => {
  const groups = SIMILAR_COMMANDS.map((group) => Object.entries(group));
  for (const group of groups)
    for (const [name] of group)
      for (const [other, text] of group.filter(([each]) => each !== name))
        expect(helpOf(name).split('Similar commands:')[1], name).toContain(`${other} ${text}`);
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
  expect((await suggested(line)).filter(isDestructive)).toEqual([]);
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
      expect([COMMANDS.has(name), isDestructive(name) && !words.endsWith(` ${name}`)], name).toEqual([true, false]);
});
