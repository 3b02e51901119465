import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { RULES } from '../../../src/core/decide/rules/priority.ts';

const FOLDER = join(import.meta.dirname, '../../../src/core/decide/rules');
const FILES = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((file) => /\/.*\.ts$/.test(file));
const read = (file) => readFileSync(join(FOLDER, file), 'utf8');

test('rules that share an id are adjacent, so that an id names one place in the order', () => {
  const ids = RULES.map(({ id }) => id).filter((id, at) => id !== RULES[at - 1]?.id);
  expect(ids).toEqual([...new Set(ids)]);
});

test('no two rules have the same title', () => {
  const titles = RULES.map(({ title }) => title);
  expect(titles).toEqual([...new Set(titles)]);
});

test('everything that a file of rules exports is in the list once, under the id that its comment names', () => {
  const listed = [...read('priority.ts').matchAll(/^ +rule\('(\w+)'.* (\w+\.\w+)\)+,$/gm)];
  const defined = FILES.flatMap((file) => {
    const module = basename(file, '.ts').replaceAll(/-(.)/g, (_, letter) => letter.toUpperCase());
    const exports = read(file).matchAll(/^(?:\/\*\*[\s*]+Rule (\w+)\.(?:(?!\*\/).)*\*\/\n)?export \w+ (\w+)/gms);
    return [...exports].map(([, id, name]) => `${id} ${module}.${name}`);
  });
  expect(listed).toHaveLength(RULES.length - 1);
  expect(defined.toSorted()).toEqual(listed.map(([, id, name]) => `${id} ${name}`).toSorted());
});
