import { expect, test } from 'vitest';
import { guideSteps, missingLines, readGuide } from '../../support/guide.ts';

const ENGLISH = readGuide('guide.md');
const RUSSIAN = readGuide('guide.ru.md');

test('the Russian guide has the same commands and output as the English one', () => {
  expect(guideSteps(ENGLISH).length).toBeGreaterThan(40);
  expect(guideSteps(RUSSIAN)).toEqual(guideSteps(ENGLISH));
});

test.each([
  ['inline code', /(?<!`)`[^`\n]+`/g],
  ['links to other pages', /(?<=\]\()(?!#|guide\.)[^)]+/g],
  ['chapters', /^#+ /gm],
])('both guides have the same %s', (_, pattern) => {
  const found = (text: string): readonly string[] => (text.match(pattern) ?? []).toSorted();
  expect(found(ENGLISH)).not.toEqual([]);
  expect(found(RUSSIAN)).toEqual(found(ENGLISH));
});

test('a block is split into commands, with their answers, output and options', () => {
  const text =
    '<!-- test: repeat, exit 1 -->\n\n```console\nroot@a# one \\\n  more\nSure? [y/N]: y\nroot@b# two\n```\n';
  const options = { repeat: '', exit: '1' };
  expect(guideSteps(text)).toEqual([
    { host: 'a', command: 'one \\\n  more', input: 'y\n', shown: ['Sure? [y/N]: y'], options },
    { host: 'b', command: 'two', input: '', shown: [], options },
  ]);
});

test('a block that would not be run is an error', () => {
  expect(() => guideSteps('```sh\nkornakctl list\n```\n')).toThrow('does not start with a prompt');
  expect(() => guideSteps('<!-- test: retry -->\n\n```console\nroot@a# one\n```\n')).toThrow('unknown test option');
});

test('output may differ in members, times and sizes, but not in words, counts or the number of lines', () => {
  const output = 'pg2 finished at 2030-01-01 10:00:00 in 31 ms (2 kB)\n1000\nok pg1';
  expect(missingLines(['pg1 finished at 2026-12-27 00:24:49 in 6.9 s …', '…', '1000'], output)).toEqual([]);
  expect(missingLines(['pg2 failed …', '1001', 'ok pg1', 'ok pg2'], output)).toEqual([
    'pg2 failed …',
    '1001',
    'ok pg2',
  ]);
});
