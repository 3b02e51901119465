import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { buildScratchRepo, layers, type ScratchRepo } from './scratch-repo.ts';

/** The allowed imports between the folders of src. */
const mayImport: Record<string, readonly string[]> = {
  core: ['errors'],
  ports: ['errors', 'core'],
  runtime: ['errors', 'core', 'ports'],
  store: ['errors', 'core', 'ports'],
  postgres: ['errors', 'system', 'core', 'ports'],
  system: ['errors', 'core', 'ports'],
  errors: [],
  guard: [],
  config: ['errors', 'system', 'core', 'ports'],
  api: ['errors', 'system', 'core', 'ports'],
  agent: ['errors', 'system', 'core', 'ports', 'runtime', 'store', 'postgres', 'guard', 'config', 'api', 'client'],
  client: ['errors', 'system', 'core', 'ports', 'store', 'api', 'config'],
  ctl: ['errors', 'system', 'core', 'store', 'api', 'config', 'client'],
  features: ['errors', 'system', 'core', 'ports', 'store', 'postgres', 'config', 'api', 'client'],
  setup: ['errors', 'system', 'core', 'ports', 'store', 'postgres', 'config', 'api', 'client', 'ctl', 'features'],
  cli: ['errors', 'system', 'core', 'client', 'ctl', 'features', 'setup'],
  router: ['errors', 'system', 'core', 'ports', 'store', 'postgres', 'config', 'api', 'client', 'features', 'agent'],
  local: ['errors', 'system', 'core'],
  demo: ['errors', 'system', 'core', 'client', 'ctl', 'features', 'local'],
};
const pure = ['src/core', 'src/ports', 'src/runtime', 'sim'];

let repo: ScratchRepo;

beforeEach(() => {
  repo = buildScratchRepo();
});

afterEach(() => {
  repo.remove();
});

test('every folder of src is listed here', () => {
  expect([...layers()].toSorted()).toEqual(Object.keys(mayImport).toSorted());
});

test('only the listed imports are allowed', () => {
  const forbidden: string[] = [];
  for (const from of layers()) {
    repo.write(`src/${from}/model/thing.ts`, 'export const thing = 1;\n');
    for (const to of layers().filter((other) => other !== from)) {
      const path = `src/${from}/uses-${to}.ts`;
      repo.write(path, `import { thing } from '../${to}/model/thing.ts';\n\nexport const twice = thing * 2;\n`);
      if (mayImport[from]?.includes(to) !== true) forbidden.push(`${path}: no-restricted-imports`);
    }
  }
  expect([...repo.lint()].toSorted()).toEqual(forbidden.toSorted());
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
    'one/commands.ts': '../../ctl/thing.ts',
    'one/cli/print.ts': '../../../ctl/thing.ts',
    'one/logic.ts': '../../ctl/thing.ts',
    'one/through-cli.ts': './cli/print.ts',
    'two/through-commands.ts': '../one/commands.ts',
  };
  for (const [file, from] of Object.entries(imports))
    repo.write(`src/features/${file}`, `export { thing } from '${from}';\n`);
  expect([...repo.lint()].toSorted()).toEqual(
    ['one/logic.ts', 'one/through-cli.ts', 'two/through-commands.ts'].map(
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

test.each([
  { rule: 'no-floating-promises', code: 'export function go(): void {\n  Promise.resolve(1);\n}' },
  { rule: 'no-explicit-any', code: 'export type Anything = any;' },
  { rule: 'eqeqeq', code: 'export const same = (a: number, b: number): boolean => a == b;' },
  { rule: 'no-default-export', code: 'export default 1;' },
])('the linter knows the types: $rule', ({ rule, code }) => {
  repo.write('src/agent/bad.ts', `${code}\n`);
  expect(repo.lint()).toContain(`src/agent/bad.ts: ${rule}`);
});
