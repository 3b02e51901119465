import { expect, test } from 'vitest';
import { formatFinding } from '../../../src/config/finding.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';

/** Plain scalars as Patroni's loader reads them. */
const SCALARS: readonly (readonly [string, unknown])[] = [
  ['on', true],
  ['Off', false],
  ['yes', true],
  ['NO', false],
  ['y', 'y'],
  ['n', 'n'],
  ["'on'", 'on'],
  ['0644', 420],
  ['089', '089'],
  ['0o17', '0o17'],
  ['1e3', '1e3'],
  ['1.5', 1.5],
  ['.', '.'],
  ['1:30', 90],
  ['1_000', 1000],
  ['0x10', 16],
  ['~', null],
  ['2001-01-01', '2001-01-01'],
  ['0.0.0.0:8008', '0.0.0.0:8008'],
];

test.each(SCALARS)('%s is %j', (text, expected) => {
  expect(readYaml(`a: ${text}`, 'f').map).toEqual({ a: expected });
});

test('the last of two equal keys counts, and merge keys work', () => {
  const text = 'base: &b {x: 1, y: 2}\na: {<<: *b, y: 3}\nc: 1\nc: 2\n';
  const { map, findings } = readYaml(text, 'f');
  expect(map).toEqual({ base: { x: 1, y: 2 }, a: { x: 1, y: 3 }, c: 2 });
  expect(findings).toHaveLength(1);
});

/** Texts with a secret in them that are no YAML, or not what their author meant, and what is said of them. */
const REFUSED: readonly (readonly [string, string, RegExp])[] = [
  ['an open quote', 'p: "geheim\nb: [', /a quote, bracket or brace is not closed/],
  ['an open bracket', 'a: [geheim\nb: 1', /a quote, bracket or brace is not closed/],
  ['an anchor that is not there', 'a: {p: *geheim}', /begins with \*.*; put the whole value in quotes/],
  ['every address without quotes', 'postgresql:\n  listen: *:5432', /^postgresql\.listen: .* begins with \*/],
  ['a tag that nobody resolves', 'p: !vault geheim', /begins with !/],
  ['a character that is reserved', 'p: @geheim', /begins with @/],
  ['text behind the sign of a block', 'p: |geheim', /put the whole value in quotes/],
  ['text behind a quote', "p: 'ge'geheim", /there is more than one value/],
  ['a key without its colon', 'a: 1\ngeheim\nb: 2', /a colon with a space after it is missing/],
  ['a colon without its space', 'a: 1\np:geheim\nb: 2', /a colon with a space after it is missing/],
  ['a template that nobody filled in', 'p: {{ geheim }}', /fill in what \{\{ \}\} stands for/],
  ['a tab', 'a:\n\tgeheim: 1', /a tab indents the line; use spaces/],
  ['a line out of place', 'a:\n    b: 1\n  geheim: 2', /indented otherwise/],
  ['a line too deep', 'a:\n  b: 1\n   geheim: 2', /indented deeper than the one above/],
  ['a backslash', String.raw`p: "\geheim"`, /use single quotes/],
  ['a second document', 'a: 1\n---\ngeheim: 2', /a second document begins/],
];

test.each(REFUSED)('%s is refused, and the file is not quoted: it may hold passwords', (_, text, expected) => {
  const { map, findings } = readYaml(text, 'f.yml');
  expect(map).toBeUndefined();
  expect(findings.map(formatFinding)).toEqual([expect.stringMatching(expected)]);
  expect(findings.map(formatFinding)[0]).toMatch(/\(f\.yml line \d column \d+\)$/);
  expect(JSON.stringify(findings)).not.toContain('geheim');
});
