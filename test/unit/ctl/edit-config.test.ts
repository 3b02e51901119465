import { expect, test } from 'vitest';
import { editConfig } from '../../../src/ctl/commands/edit-config/edit-config.ts';
import { withPair } from '../../../src/client/config-text.ts';
import { unifiedDiff } from '../../../src/client/unified-diff.ts';
import { aSession, BATMAN, type FakeSession, failure } from './a-session.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import type { EditConfigOptions } from '../../../src/ctl/commands/edit-config/command.ts';

const CONFIG = '{"ttl":30,"loop_wait":10,"postgresql":{"parameters":{"work_mem":"4MB"}}}';
const NOTHING: EditConfigOptions = {
  cluster: 'batman',
  set: [],
  pg: [],
  trial: true,
};

async function edit(
  options: Partial<EditConfigOptions>,
  files: Readonly<Record<string, string>> = {},
  config = CONFIG,
): Promise<{ readonly session: FakeSession; readonly written: unknown; readonly code: number }> {
  const session = aSession({ clusters: { batman: { ...BATMAN, config } }, answers: ['y'] });
  session.terminal.files = files;
  const code = await editConfig({ ...NOTHING, ...options }, session);
  return { session, code, written: session.configs[0]?.config };
}

test('a change is shown, confirmed and written conditionally on the revision', async () => {
  const { session } = await edit({ set: ['ttl=40', 'postgresql.parameters.work_mem=null'] });
  expect(session.terminal.text).toBe(`\
---${' '}
+++${' '}
@@ -1,5 +1,2 @@
 loop_wait: 10
-postgresql:
-  parameters:
-    work_mem: 4MB
-ttl: 30
+ttl: 40
Configuration changed`);
  expect(session.terminal.questions).toEqual(['Apply these changes? [y/N]: ']);
  expect(session.configs).toEqual([{ cluster: 'batman', config: { loop_wait: 10, ttl: 40 }, revision: 11 }]);
});

test('without options, an editor opens the full configuration as YAML', async () => {
  const { session, written } = await edit({}, { editor: 'ttl: 20\n' });
  expect(session.terminal.editedText).toBe('loop_wait: 10\npostgresql:\n  parameters:\n    work_mem: 4MB\nttl: 30\n');
  expect(written).toEqual({ ttl: 20 });
});

test('--replace is applied first, then --apply, then --set', async () => {
  const files = { r: 'ttl: 20\nloop_wait: 5\n', a: 'ttl: null\npause: true\n' };
  const options = { replace: 'r', apply: 'a', set: ['loop_wait=7'], force: true };
  const { session, written } = await edit(options, files);
  expect(written).toEqual({ pause: true, loop_wait: 7 });
  expect(session.terminal.questions).toEqual([]);
});

test.each<{ readonly name: string; readonly options: Partial<EditConfigOptions>; readonly text: string }>([
  { name: 'an unchanged value', options: { set: ['ttl=30'] }, text: 'Not changed' },
  { name: 'an unedited document', options: {}, text: 'Not changed' },
  { name: 'stdin', options: { apply: '-', quiet: true }, text: 'Use --force option to apply changes' },
])('$name is not written', async ({ options, text }) => {
  const { session, code } = await edit(options, { '-': 'ttl: 50' });
  expect(session.terminal.text).toBe(text);
  expect(session.configs).toEqual([]);
  expect(code).toBe(0);
});

test('--quiet shows no diff, and declining is not an error', async () => {
  const session = aSession({ clusters: { batman: BATMAN }, answers: ['n'] });
  expect(await editConfig({ ...NOTHING, set: ['ttl=40'], quiet: true }, session)).toBe(0);
  expect(session.terminal.outLines).toEqual([]);
  expect(session.configs).toEqual([]);
});

test('an already invalid configuration can be edited, with warnings', async () => {
  const { session, written } = await edit({ set: ['kept=2'] }, {}, '{"ttl":"soon","kept":1,"pause":"perhaps"}');
  expect(written).toEqual({ ttl: 'soon', kept: 2, pause: 'perhaps' });
  expect(session.terminal.talkLines).toEqual([
    'Warning: ttl: soon: must be a whole number of seconds',
    'Warning: pause: perhaps: must be true or false; false is used',
    'Warning: kept: is an unknown key and has no effect',
  ]);
});

test.each([
  ['loop_wait=often', 'loop_wait: often: must be a whole number of seconds'],
  ['synchronous_node_count=0', 'synchronous_node_count: 0: must be at least 1'],
  ['standby_cluster.port=0', 'standby_cluster: must specify a source: host, port or restore_command'],
  ['standby_cluster=on', 'standby_cluster: true: must specify a source'],
  ['kornak.leader_ttl=46', 'kornak.leader_ttl: 46: must be at most 45 s with a ttl of 30 s: lower it, or raise ttl'],
  ['kornak.leader_ttl=1500ms', 'kornak.leader_ttl: 1500ms: must be at least 2 s'],
  ['standby_cluster={host: "a b"}', 'standby_cluster.host: a b: must be a host name or an address'],
  ['standby_cluster={host: a, port: x}', 'standby_cluster.port: x: must be a port between 1 and 65535'],
  ['synchronous_mode=ture', 'synchronous_mode: ture: must be on, off or quorum'],
  ['synchronous_node_count=-2', 'synchronous_node_count: -2: must be at least 1'],
])('%s is rejected with the reason', async (pair, why) => {
  await expect(edit({ set: [pair] })).rejects.toMatchObject(failure(CTL_ERRORS.invalidChange, why));
});

test('unknown keys are kept, with a warning and a suggestion', async () => {
  const pairs = ['loop_wiat=5', 'use_pg_rewind=true', 'postgresql.parametres.work_mem=secret', 'mine=1'];
  const { session, written } = await edit({ set: pairs });
  expect(written).toMatchObject({ loop_wiat: 5, use_pg_rewind: true, mine: 1 });
  const unknown = 'is an unknown key and has no effect';
  expect(session.terminal.talkLines).toEqual([
    `Warning: loop_wiat: ${unknown}; did you mean loop_wait?`,
    `Warning: use_pg_rewind: ${unknown}; it belongs at postgresql.use_pg_rewind`,
    `Warning: postgresql.parametres: ${unknown}; did you mean parameters?`,
    `Warning: mine: ${unknown}`,
  ]);
});

test('thousands of warnings or invalid values are cut to the first few and a count', async () => {
  const map = (prefix: string): string => Array.from({ length: 1_500 }, (_, nth) => `${prefix}${nth}: x`).join(', ');
  const { session } = await edit({ apply: '-' }, { '-': `{${map('odd_')}}` });
  const { talkLines } = session.terminal;
  expect(talkLines).toHaveLength(11);
  expect(talkLines[9]).toMatch(/^Warning: odd_9: is an unknown key/);
  expect(talkLines[10]).toBe('Warning: and 1490 more keys that have no effect');
  await expect(edit({ apply: '-' }, { '-': `{slots: {${map('A')}}}` })).rejects.toMatchObject(
    failure(CTL_ERRORS.invalidChange, 'and 1490 more'),
  );
});

test('keys that are valid only in a local file cause a warning', async () => {
  const { session } = await edit({ set: ['postgresql.data_dir=/x', 'kornak.leader_ttl=6'] });
  expect(session.terminal.talkLines).toEqual([
    "Warning: postgresql.data_dir: has no effect in /config; set it in each member's file",
  ]);
});

test('inconsistent timings cause a warning that names the value used instead', async () => {
  const { session, written } = await edit({ set: ['ttl=20', 'loop_wait=10', 'retry_timeout=8'] });
  expect(written).toMatchObject({ ttl: 20, loop_wait: 10, retry_timeout: 8 });
  expect(session.terminal.talkLines).toEqual([
    'Warning: loop_wait: 10: loop_wait + 2 * retry_timeout exceeds ttl 20; 4 is used',
  ]);
});

test('a synchronous_node_count above the number of standbys causes a warning', async () => {
  const { session, written } = await edit({ set: ['synchronous_mode=quorum', 'synchronous_node_count=9'] });
  expect(written).toMatchObject({ synchronous_node_count: 9 });
  expect(session.terminal.talkLines.join()).toContain('Warning: synchronous_node_count: 9: only');
});

test.each([
  { name: 'no key', config: '', options: {}, why: 'The config key does not exist in the cluster batman' },
  { name: 'no pair', config: CONFIG, options: { set: ['ttl'] }, why: 'Invalid parameter setting ttl' },
  { name: 'no path', config: CONFIG, options: { set: ['a..b=1'] }, why: 'Invalid parameter setting a..b=1' },
  { name: 'no YAML', config: CONFIG, options: { set: ['ttl=[1'] }, why: 'Invalid parameter setting ttl=[1' },
  { name: 'no map', config: CONFIG, options: { replace: 'list' }, why: 'must be a map' },
])('$name is refused', async ({ config, options, why }) => {
  await expect(edit(options, { list: '- 1' }, config)).rejects.toThrow(why);
});

test.each([
  { pair: 'a.b.c=1', value: { a: { b: { c: 1 } } } },
  { pair: 'a=on', value: { a: true } },
  { pair: 'a=x=y', value: { a: 'x=y' } },
  { pair: 'a={b: [1]}', value: { a: { b: [1] } } },
  { pair: 'a.b=null', value: {} },
  {
    pair: 'postgresql.parameters.pg_stat.track=all',
    value: { postgresql: { parameters: { 'pg_stat.track': 'all' } } },
  },
])('$pair', ({ pair, value }) => {
  expect(withPair({}, pair)).toEqual(value);
});

test('a diff has a hunk for each group of changes, with three lines around', () => {
  const before = Array.from({ length: 20 }, (_, index) => `line ${index}`);
  const after = before.map((line, index) => (index === 2 || index === 17 ? `${line}!` : line));
  const diff = unifiedDiff(before.join('\n'), after.join('\n'));
  expect(diff.filter((line) => line.startsWith('@@'))).toEqual(['@@ -1,6 +1,6 @@', '@@ -15,6 +15,6 @@']);
  expect(unifiedDiff('', 'a\n')).toEqual(['--- ', '+++ ', '@@ -0,0 +1 @@', '+a']);
  expect(unifiedDiff('a', 'a\n')).toEqual([]);
});

test('a diff reproduces both texts', () => {
  const texts = ['', 'a', 'b\na', 'a\nb\na', 'a\nc\nb\na\na', 'x\na\nb\nc', 'c\nb\na'];
  for (const before of texts) {
    for (const after of texts) {
      const body = unifiedDiff(before, after).slice(3);
      const side = (mark: string): string =>
        body
          .filter((line) => !line.startsWith(mark))
          .map((line) => line.slice(1))
          .join('\n');
      if (before !== after) expect([side('+'), side('-')]).toEqual([before, after]);
    }
  }
});

test('a file with a repeated key is applied with a warning', async () => {
  const { session, written } = await edit({ replace: 'new.yml' }, { 'new.yml': 'ttl: 40\rttl: 50\r' });
  expect(written).toEqual({ ttl: 50 });
  expect(session.terminal.talkLines[0]).toMatch(/^Warning: ttl: .*\(new\.yml line 2 /);
});

test('a no-break space is named as the cause, in a file and in an option', async () => {
  await expect(edit({ apply: '-' }, { '-': 'ttl:\u00a040' })).rejects.toThrow(/no-break space.*standard input/);
  await expect(edit({ set: ['pause=true\u00a0'] })).rejects.toMatchObject({
    problem: { hint: expect.stringContaining('no-break space') as string },
  });
});
