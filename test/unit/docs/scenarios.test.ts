// Checks test/tables: every listed test exists, and no scenario, failure, finding or mutant is missing.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { MUTANTS } from '../../../sim/mutant/mutants.ts';

const ROOT = join(import.meta.dirname, '../../..');
const SCENARIOS = { B: 8, C: 1, D: 8, K: 2, F: 11, W: 8, I: 3, N: 3, A: 7, P: 9, R: 3, S: 3, Q: 6, V: 3 } as const;
const FAILURES = 87;
const FINDINGS = 28;

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

/** The cells of all tables in a page, without the header rows. */
function rowsOf(file: string): readonly (readonly string[])[] {
  const lines = read(file).split('\n');
  const isRule = (line: string | undefined): boolean => line?.startsWith('| -') === true;
  return lines
    .filter((line, index) => line.startsWith('| ') && !isRule(line) && !isRule(lines[index + 1]))
    .map((line) =>
      line
        .split('|')
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
}

/** Parses one or more entries of the form `file`: title. */
function testsIn(cell: string): readonly (readonly [string, string])[] {
  const named = cell.split('<br>').map((part) => /`(test\/[^`]+)`: (.+)$/.exec(part));
  return named.flatMap((match) => (match === null ? [] : [[match[1] ?? '', match[2] ?? ''] as const]));
}

/** Whether the file has this exact title as a string literal. */
function has(file: string, name: string): boolean {
  const source = read(file);
  return ["'", '"', '`'].some((quote) => source.includes(`${quote}${name}${quote}`));
}

const DOCUMENTS = ['test/tables/scenarios.md', 'test/tables/known-failures.md', 'test/tables/safety-findings.md'];
const NAMED = DOCUMENTS.flatMap((file) => rowsOf(file).flatMap((cells) => testsIn(cells.at(-1) ?? '')));

test('the check finds a missing title', () => {
  expect(has('test/unit/docs/scenarios.test.ts', ['no', 'such', 'test'].join(' '))).toBe(false);
  expect(NAMED.length).toBeGreaterThan(SCENARIOS.F + FAILURES);
});

test.each([...new Map(NAMED.map((each) => [each.join(), each])).values()])('%s has: %s', (file, name) => {
  expect(has(file, name)).toBe(true);
});

describe('a row with a test, or a reason for having none, exists for', () => {
  const ids = (file: string): readonly string[] => rowsOf(file).map(([id]) => id ?? '');
  const answered = (file: string): boolean =>
    rowsOf(file).every((cells) => testsIn(cells.at(-1) ?? '').length > 0 || cells.at(-1)?.startsWith('— ') === true);

  test('every scenario', () => {
    const expected = Object.entries(SCENARIOS).flatMap(([letter, count]) =>
      Array.from({ length: count }, (_, index) => `${letter}${index + 1}`),
    );
    expect(ids('test/tables/scenarios.md').filter((id) => /^[A-Z]\d+$/.test(id))).toEqual(expected);
    expect(answered('test/tables/scenarios.md')).toBe(true);
  });

  test('every known failure', () => {
    const expected = Array.from({ length: FAILURES }, (_, index) => `${index + 1}`);
    expect(ids('test/tables/known-failures.md')).toEqual(expected);
    expect(answered('test/tables/known-failures.md')).toBe(true);
  });

  test('every finding', () => {
    const rows = rowsOf('test/tables/safety-findings.md');
    const expected = Array.from({ length: FINDINGS }, (_, index) => `F${index + 1}`);
    expect(rows.map(([id]) => id).filter((id) => /^F\d+$/.test(id ?? ''))).toEqual(expected);
    expect(answered('test/tables/safety-findings.md')).toBe(true);
  });

  test('every mutant, and no other', () => {
    const text = rowsOf('test/tables/safety-findings.md').flat().join('|');
    const named = [...text.matchAll(/`([a-z][a-z-]+)`(?!:)/g)].map(([, name = '']) => name);
    expect([...new Set(named)].toSorted()).toEqual(MUTANTS.map(({ name }) => name).toSorted());
  });
});

describe('scripts/removals.json', () => {
  const removals = JSON.parse(read('scripts/removals.json')) as readonly Readonly<
    Record<'rule' | 'how' | 'file' | 'from' | 'test' | 'name', string>
  >[];

  test('lists exactly the mechanisms that have no mutant', () => {
    const rules = rowsOf('test/tables/safety-findings.md').filter(([id = '']) => !/^F\d+$/.test(id));
    const without = rules.filter(([, mutant = '']) => !mutant.startsWith('`')).map(([rule]) => rule);
    expect(new Set(removals.map(({ rule }) => rule))).toEqual(new Set(without));
  });

  test.each(removals)(
    '$rule: $how: matches one place in the source and names an existing test',
    ({ file, from, test: tests, name }) => {
      expect(read(file).split(from)).toHaveLength(2);
      expect(read(tests)).toContain(name);
    },
  );
});

test.each(rowsOf('test/tables/scenarios.md').filter(([first]) => first?.startsWith('`')))(
  'the message %s appears in its test',
  (text = '', cell = '') => {
    const source = testsIn(cell)
      .map(([file]) => read(file))
      .join('\n');
    const parts = text
      .slice(1, -1)
      .split('…')
      .map((part) => part.trim());
    // Ignore the escapes in regular expressions and string literals.
    const plain = source.replaceAll('\\', '');
    expect(parts.filter((part) => !plain.includes(part))).toEqual([]);
  },
);
