import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { shellCommand } from '../../../src/system/shell-quote.ts';

test('a shell reads every quoted word back unchanged', () => {
  const words = ['', 'a b', "it's", `"it's"`, "'$HOME'", '`id`', "a'\\", '*', '~', '=x', '#', 'a\nb', '%p', 'я'];
  const printed = execFileSync('sh', ['-c', shellCommand('printf', '%s\\0', ...words)], { encoding: 'utf8' });
  expect(printed.split('\0').slice(0, -1)).toEqual(words);
});

test.each([
  [0, '0 bytes'],
  [1023, '1023 bytes'],
  [1536, '1.5 kB'],
  [16n << 20n, '16 MB'],
])('%s bytes are %s', (bytes, text) => {
  expect(sizeText(bytes)).toBe(text);
});

test.each([
  [-5, '0 ms'],
  [999.9, '1 s'],
  [1_254, '1.25 s'],
  [59_990, '1 min'],
  [125_000, '2 min 5 s'],
  [93_600_000, '1 d 2 h'],
])('%s ms are %s', (ms, text) => {
  expect(durationText(ms)).toBe(text);
});
