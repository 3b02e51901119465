import { expect, test } from 'vitest';
import { formatFinding } from '../../../src/config/finding.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import { decodeText } from '../../../src/system/decode-text.ts';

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

/** Invalid YAML that contains a secret, and the expected reason. */
const REFUSED: readonly (readonly [string, string, RegExp])[] = [
  ['an open quote', 'p: "geheim\nb: [', /a quote, bracket or brace is not closed/],
  ['an open bracket', 'a: [geheim\nb: 1', /a quote, bracket or brace is not closed/],
  ['an anchor that is not there', 'a: {p: *geheim}', /begins with \*.*; put the whole value in quotes/],
  ['every address without quotes', 'postgresql:\n  listen: *:5432', /^postgresql\.listen: .* begins with \*/],
  ['an unknown tag', 'p: !vault geheim', /begins with !/],
  ['a character that is reserved', 'p: @geheim', /begins with @/],
  ['text after a block indicator', 'p: |geheim', /put the whole value in quotes/],
  ['text after a quote', "p: 'ge'geheim", /there is more than one value/],
  ['a key without its colon', 'a: 1\ngeheim\nb: 2', /a colon with a space after it is missing/],
  ['a colon without its space', 'a: 1\np:geheim\nb: 2', /a colon with a space after it is missing/],
  ['an unfilled template', 'p: {{ geheim }}', /replace the \{\{ \}\} placeholder/],
  ['a tab', 'a:\n\tgeheim: 1', /indented with a tab; use spaces/],
  ['a line out of place', 'a:\n    b: 1\n  geheim: 2', /indented differently/],
  ['a line too deep', 'a:\n  b: 1\n   geheim: 2', /indented deeper than the one above/],
  ['a backslash', String.raw`p: "\geheim"`, /use single quotes/],
  ['a code fence', '```yaml\np: geheim\n```', /Markdown code fence/],
  ['a second document', 'a: 1\n---\ngeheim: 2', /a second document begins/],
];

test.each(REFUSED)('%s is refused without quoting the file, which may contain passwords', (_, text, expected) => {
  const { map, findings } = readYaml(text, 'f.yml');
  expect(map).toBeUndefined();
  expect(findings.map(formatFinding)).toEqual([expect.stringMatching(expected)]);
  expect(findings.map(formatFinding)[0]).toMatch(/\(f\.yml line \d column \d+\) \[KN300[56]]$/);
  expect(JSON.stringify(findings)).not.toContain('geheim');
});

const TEXT = 'tags:\n  site: Zürich 東京 🐘\n';
const reported = (text: string): readonly string[] => readYaml(text, 'f').findings.map(formatFinding);

test.each([
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-16LE', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
  ['UTF-8 with two byte order marks', Buffer.from(`\uFEFF\uFEFF${TEXT}`)],
  ['CRLF line ends', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['CR line ends', Buffer.from(TEXT.replaceAll('\n', '\r'))],
  ['Latin-1 only in a comment', Buffer.concat([Buffer.from('# café\n', 'latin1'), Buffer.from(TEXT)])],
])('reads %s', (_, bytes) => {
  expect(readYaml(decodeText(bytes, 'f'), 'f')).toMatchObject({
    map: { tags: { site: 'Zürich 東京 🐘' } },
    findings: [],
  });
});

test.each(['a: 1\nb: café', 'a: 1\nb: "café"', 'a: 1\ncafé: 2', 'a:\n\u00a0\u00a0- b'])(
  'names the encoding and the line of %j in Latin-1',
  (text) => {
    expect(reported(decodeText(Buffer.from(text, 'latin1'), 'f'))).toEqual([
      expect.stringMatching(/not valid UTF-8.* line 2 /),
    ]);
  },
);

test.each([
  ['after a colon', 'a: 1\nb:\u00a0x\nc: 2', 'no-break space'],
  ['after the only colon of a section', 'a:\n  b:\u00a0x', 'no-break space'],
  ['as indentation', 'a:\n\u00a0\u00a0b: x', 'no-break space'],
  ['after a dash', 'a:\n  -\u00a0x', 'no-break space'],
  ['at the end of a value', 'a: 1\nb: true\u00a0', 'no-break space'],
  ['after a quote', 'a: 1\nb: "x"\u00a0', 'no-break space'],
  ['from joining two files', 'a: 1\n\uFEFFb: 2', 'U+FEFF'],
  ['at the end of a DOS file', 'a: 1\n\u001a', 'U+001A'],
  ['written as an escape', 'a: 1\nb: "\\0"', 'U+0000'],
])('refuses and names a stray character %s', (_, text, name) => {
  expect(readYaml(text, 'f').map).toBeUndefined();
  expect(reported(text)).toEqual([expect.stringContaining(name)]);
  expect(reported(text)[0]).toContain('line 2 ');
});

test('warns about doubtful characters unless they are in quotes', () => {
  expect(reported('a: x\u00a0y\nb: “x”')).toEqual([
    expect.stringContaining('no-break'),
    expect.stringContaining('typographic'),
  ]);
  expect(reported('a: "\u00a0y"\nb: "“x”"')).toEqual([]);
});

test.each([
  ['x:\n  a: [\n  1, "]",\n]\n  b: {\nc: 2}', { x: { a: [1, ']'], b: { c: 2 } } }],
  ["x:\n  - a: 'one\n  two'\n    b: |\n      [ \"", { x: [{ a: 'one two', b: '[ "\n' }] }],
  ["a: 'x'# comment", { a: 'x' }],
  ['%YAML 1.2\n---\na: on\nb: 0644', { a: true, b: 420 }],
  ['a: &a {k: 1}\nb: &b {k: 2, l: 2}\nc: {l: 3, <<: [*a, *b]}', { c: { k: 1, l: 3 } }],
  ['a: 12345678901234567890\nb: .inf', { a: '12345678901234567890', b: '.inf' }],
])('reads %j without losing anything', (text, map) => {
  expect(readYaml(text, 'f').map).toMatchObject(map);
});

const repeated = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('');

test('reads thousands of anchors, and one anchor used thousands of times', () => {
  const { map } = readYaml(
    repeated(2000, (i) => `a${i}: &a${i} ${i}\nb${i}: [*a${i}, *a0]`),
    'f',
  );
  expect(map?.['b1999']).toEqual([1999, 0]);
});

test.each([
  [
    'double at each level',
    `a0: &a0 [x]\n${repeated(50, (i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}`,
    '20000 values',
  ],
  ['nest deeply', `a0: &a0 x\n${repeated(99, (i) => `a${i + 1}: &a${i + 1} [*a${i}]`)}`, '64 levels'],
  [
    'merge a large map often',
    `a: &a\n${repeated(200, (i) => ` k${i}: 1`)}${repeated(200, (i) => `b${i}: {<<: *a}`)}`,
    '20000 values',
  ],
  ['repeat a long text', `a: &a ${'x'.repeat(9000)}\n${repeated(200, (i) => `b${i}: *a`)}`, '1 MiB of text'],
  ['contain themselves', 'a: &a [*a]', 'refers to the value that contains it'],
])('refuses aliases that %s', (_, text, reason) => {
  expect(reported(text)).toEqual([expect.stringContaining(reason)]);
});
