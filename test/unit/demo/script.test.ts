import { describe, expect, test } from 'vitest';
import { readOptions } from '../../../src/demo/options.ts';
import { actionText, parseScript } from '../../../src/demo/script.ts';

const everyWord =
  'wait 5; kill-leader; kill-postgres; kill-agent; freeze-leader; switchover; back-up; drop-table; drop-index; restore; wait 0.5; quit';

test('every statement is parsed, in order', () => {
  const parsed = parseScript(everyWord);
  expect(parsed.kind).toBe('script');
  if (parsed.kind === 'script') expect(parsed.actions.map(actionText).join('; ')).toBe(everyWord);
});

test('white space and empty statements change nothing', () => {
  expect(parseScript(' ;\n wait   5 ;;quit\n')).toEqual({
    kind: 'script',
    actions: [{ kind: 'wait', seconds: 5 }, { kind: 'quit' }],
  });
});

test.each<{ name: string; script: string; code: string }>([
  { name: 'an unknown word', script: 'wait 1; explode', code: 'KN9004' },
  { name: 'a wait without seconds', script: 'wait', code: 'KN9004' },
  { name: 'a negative wait', script: 'wait -1', code: 'KN9004' },
  { name: 'a wait of more than a day', script: 'wait 100000', code: 'KN9004' },
  { name: 'words after quit', script: 'quit; wait 1', code: 'KN9005' },
])('$name is refused with $code', ({ script, code }) => {
  const parsed = parseScript(script);
  expect(parsed).toMatchObject({ kind: 'invalid', problem: { code } });
});

describe('options', () => {
  test('the defaults are three members and no script', () => {
    const options = { dir: undefined, keep: false, script: undefined, memberCount: 3 };
    expect(readOptions([])).toEqual({ kind: 'run', options });
  });

  test('all options are accepted, including --yes from the launcher', () => {
    const argv = ['--yes', '--dir', '/tmp/x', '--keep', '--script', 'quit', '--members', '2'];
    const options = { dir: '/tmp/x', keep: true, script: [{ kind: 'quit' }], memberCount: 2 };
    expect(readOptions(argv)).toEqual({ kind: 'run', options });
  });

  test.each([
    ['--members', '0'],
    ['--members', '9'],
    ['--members', 'three'],
    ['--dir', ''],
    ['--script', 'explode'],
    ['--fast'],
    ['start'],
  ])('%s %s is refused with a reason', (...argv) => {
    const read = readOptions(argv);
    expect(read.kind === 'invalid' ? read.problem.code : '').toMatch(/^KN900\d$/);
  });

  test('-h prints the help', () => {
    expect(readOptions(['-h'])).toEqual({ kind: 'help' });
  });
});
