import { readdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FEATURE_LEVELS, LAYERS, POSTGRES_FOLDERS, SETUP_LEVELS } from '../../scripts/layers.mjs';
import { buildScratchRepo, layers, repository, type ScratchRepo } from './scratch-repo.ts';

const pure = ['src/core', 'src/ports', 'src/runtime', 'sim'];

let repo: ScratchRepo;

beforeEach(() => {
  repo = buildScratchRepo();
});

afterEach(() => {
  repo.remove();
});

test('the table lists every folder', () => {
  const features = readdirSync(join(repository, 'src/features')).filter((name) => !name.includes('.'));
  expect(new Set(layers())).toEqual(new Set(Object.keys(LAYERS)));
  expect(new Set(features)).toEqual(new Set(FEATURE_LEVELS.flat()));
});

test.each([
  { layer: 'features', levels: FEATURE_LEVELS, higher: 'restore', lower: 'repository' },
  { layer: 'setup', levels: SETUP_LEVELS, higher: 'apply', lower: 'plan' },
])('no two folders of $layer may import each other', ({ layer, levels, higher, lower }) => {
  const names: string[] = levels.flat();
  const pairs = names.flatMap((from) => names.filter((to) => to !== from).map((to) => [from, to]));
  for (const name of names) repo.write(`src/${layer}/${name}/thing.ts`, 'export const thing = 1;\n');
  for (const [from, to] of pairs)
    repo.write(`src/${layer}/${from}/uses-${to}.ts`, `export { thing } from '../${to}/thing.ts';\n`);
  const refused = repo.lint();
  const mayImport = (from, to) => !refused.includes(`src/${layer}/${from}/uses-${to}.ts: no-restricted-imports`);
  expect(pairs.filter(([one, other]) => mayImport(one, other) && mayImport(other, one))).toEqual([]);
  expect(mayImport(higher, lower)).toBe(true);
});

test('a folder of postgres may import only earlier ones, even for a type', () => {
  const names = [...Object.keys(POSTGRES_FOLDERS), '.'].map((name) => join('src/postgres', name));
  const forbidden: string[] = [];
  for (const [level, from] of names.entries()) {
    repo.write(`${from}/thing.ts`, 'export type Thing = 1;\n');
    for (const [index, to] of names.entries()) {
      const path = `${from}/uses-${index}.ts`;
      const target = relative(from, `${to}/thing.ts`).replace(/^\w/, './$&');
      repo.write(path, `import type { Thing } from '${target}';\n\nexport const one: Thing = 1;\n`);
      if (index > level) forbidden.push(`${path}: no-restricted-imports`);
    }
  }
  expect(new Set(repo.lint())).toEqual(new Set(forbidden));
});

test('no two folders of core may import each other, and no file of rules may import another', () => {
  const files = readdirSync(join(repository, 'src/core'), { recursive: true, encoding: 'utf8' });
  // model/memory.ts merges the records in model/memory, so the two count as one folder.
  const names = [...new Set(files.filter((file) => file.endsWith('.ts')).map((file) => dirname(file)))].filter(
    (name) => name !== 'model/memory',
  );
  for (const from of names) {
    repo.write(`src/core/${from}/thing.ts`, 'export type Thing = 1;\n');
    for (const [index, to] of names.entries()) {
      const target = relative(from, `${to}/thing.ts`).replace(/^\w/, './$&');
      repo.write(`src/core/${from}/uses-${index}.ts`, `export type { Thing } from '${target}';\n`);
    }
  }
  const refused = new Set(repo.lint());
  const mayImport = (from, to) => !refused.has(`src/core/${from}/uses-${names.indexOf(to)}.ts: no-restricted-imports`);
  const pairs = names.flatMap((from) => names.map((to) => [from, to])).filter(([from, to]) => mayImport(from, to));
  expect(pairs.filter(([from, to]) => from !== to && mayImport(to, from))).toEqual([]);
  const importers = pairs.filter(([, to]) => to.startsWith('decide/rules/')).map(([from]) => from);
  expect(new Set(importers)).toEqual(new Set(['decide', 'decide/rules']));
  expect(mayImport('decide/rules/election', 'decide/questions/members')).toBe(true);
});

test('no folder of setup imports a file above it', () => {
  repo.write('src/setup/thing.ts', 'export const thing = 1;\n');
  repo.write('src/setup/drill/bad.ts', "export { thing } from '../thing.ts';\n");
  expect(repo.lint()).toEqual(['src/setup/drill/bad.ts: no-restricted-imports']);
});

test('only the listed imports are allowed', () => {
  const forbidden: string[] = [];
  for (const from of layers()) {
    repo.write(`src/${from}/model/thing.ts`, 'export const thing = 1;\n');
    for (const to of layers().filter((other) => other !== from)) {
      const path = `src/${from}/uses-${to}.ts`;
      repo.write(path, `import { thing } from '../${to}/model/thing.ts';\n\nexport const twice = thing * 2;\n`);
      const isOnlyForCommands = from === 'features' && to === 'ctl';
      if (isOnlyForCommands || !LAYERS[from].imports.includes(to)) forbidden.push(`${path}: no-restricted-imports`);
    }
  }
  expect(new Set(repo.lint())).toEqual(new Set(forbidden));
});

test.each(['test', 'lab', 'sim'])('no folder of src imports from %s/', (folder) => {
  repo.write(`${folder}/thing.ts`, 'export const thing = 1;\n');
  for (const layer of layers())
    repo.write(`src/${layer}/bad.ts`, `export { thing } from '../../${folder}/thing.ts';\n`);
  expect(new Set(repo.lint())).toEqual(new Set(layers().map((layer) => `src/${layer}/bad.ts: no-restricted-imports`)));
});

test("only a feature's commands.ts and cli folder may import the command line", () => {
  repo.write('src/ctl/thing.ts', 'export const thing = 1;\n');
  const imports = {
    'backup/commands.ts': '../../ctl/thing.ts',
    'backup/cli/print.ts': '../../../ctl/thing.ts',
    'backup/logic.ts': '../../ctl/thing.ts',
    'backup/through-cli.ts': './cli/print.ts',
    'dump/through-commands.ts': '../backup/commands.ts',
  };
  for (const [file, from] of Object.entries(imports))
    repo.write(`src/features/${file}`, `export { thing } from '${from}';\n`);
  expect([...repo.lint()].toSorted()).toEqual(
    ['backup/logic.ts', 'backup/through-cli.ts', 'dump/through-commands.ts'].map(
      (file) => `src/features/${file}: no-restricted-imports`,
    ),
  );
});

test('the guard imports no package', () => {
  repo.write('src/guard/good.ts', "export { join } from 'node:path';\n");
  repo.write('src/guard/bad.ts', "export { z } from 'zod';\n");
  expect(repo.lint()).toEqual(['src/guard/bad.ts: no-restricted-imports']);
});

test('the compiler by itself refuses an import of a folder that is not referenced', () => {
  repo.write('src/store/thing.ts', 'export const thing = 1;\n');
  repo.write('src/core/bad.ts', "export { thing } from '../store/thing.ts';\n");
  expect(repo.compile().join('\n')).toMatch(/^src\/core\/bad\.ts.*error TS(6059|6307)/m);
});

test.each(['ports', 'config', 'api', 'client', 'ctl', 'demo'])(
  '%s may import the model but not the decision rules',
  (layer) => {
    repo.write('src/core/decide/thing.ts', 'export const thing = 1;\n');
    repo.write(`src/${layer}/bad.ts`, "export { thing } from '../core/decide/thing.ts';\n");
    expect(repo.lint()).toEqual([`src/${layer}/bad.ts: no-restricted-imports`]);
  },
);

describe.each(pure)('%s', (layer) => {
  test.each([
    { name: 'process', code: 'export const x = process.pid;' },
    { name: 'a timer', code: 'export const x = setTimeout(() => 1, 1);' },
    { name: 'fetch', code: "export const x = fetch('http://localhost');" },
    { name: 'the console', code: "console.log('x');\nexport {};" },
    { name: 'a node module', code: "export { readFileSync } from 'node:fs';" },
  ])('does not compile with $name', ({ code }) => {
    repo.write(`${layer}/bad.ts`, `${code}\n`);
    expect(repo.compile().join('\n')).toMatch(new RegExp(`^${layer}/bad\\.ts.*error TS`, 'm'));
  });

  test('may not read the clock, use random numbers or import a package', () => {
    repo.write(`${layer}/date.ts`, 'export const now = (): number => Date.now();\n');
    repo.write(`${layer}/dice.ts`, 'export const roll = (): number => Math.random();\n');
    repo.write(`${layer}/package.ts`, "export { z } from 'zod';\n");
    expect([...repo.lint()].toSorted()).toEqual([
      `${layer}/date.ts: no-restricted-globals`,
      `${layer}/dice.ts: no-restricted-properties`,
      `${layer}/package.ts: no-restricted-imports`,
    ]);
  });
});
