import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  buildIfMissing,
  findPackageFile,
  packageName,
  type PackageOptions,
} from '../../../src/setup/reconcile/package-file.ts';
import { needsFileFor } from '../../../src/setup/update/packages.ts';

const [OWN, OTHER, OTHER_CPU] = process.arch === 'x64' ? ['amd64', 'arm64', 'arm64'] : ['arm64', 'amd64', 'x64'];

/** Its build script writes its arguments into the package. */
function clone(architecture: string) {
  const root = mkdtempSync(join(tmpdir(), 'kornak-test-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const dir of ['scripts', 'build']) mkdirSync(join(root, dir));
  const script = join(root, 'scripts/package.mjs');
  const target = JSON.stringify(join(root, 'build', packageName(architecture)));
  writeFileSync(script, `(await import('node:fs')).writeFileSync(${target}, process.argv.slice(2).join(' '))`);
  const messages: string[] = [];
  const build = async (more: Partial<PackageOptions> = {}, answer?: boolean) => {
    const options = { file: join(root, 'cluster.yml'), ...more };
    const terminal = {
      talk: (line: string) => messages.push(line),
      progress: () => {},
      isInputTerminal: answer !== undefined,
      confirm: () => Promise.resolve(answer ?? true),
    };
    await buildIfMissing(options, architecture, terminal, root);
    const found = findPackageFile(options, architecture, root);
    return found && readFileSync(found, 'utf8');
  };
  return { root, script, messages, build };
}

test.each([OWN, OTHER])('a missing package for %s is built once', async (architecture) => {
  const { build, messages } = clone(architecture);
  expect(await build({ package: 'misspelled.deb' })).toBeUndefined();
  expect(await build()).toBe(`--fast --offer --arch ${architecture}`);
  await build();
  expect(messages).toHaveLength(1);
});

test('another architecture is built from the newest archive for it', async () => {
  const { root, build } = clone(OTHER);
  const archive = (version: string, cpu: string) => join(root, `node-v${version}-linux-${cpu}.tar.xz`);
  for (const path of [archive('24.9.0', OTHER_CPU), archive('24.11.0', OTHER_CPU), archive('24.12.0', process.arch)])
    writeFileSync(path, '');
  expect(await build()).toBe(`--fast --offer --node ${archive('24.11.0', OTHER_CPU)}`);
});

test.each([
  [{}, true],
  [{ force: true }, undefined],
])('Node.js is downloaded only with consent, such as %j and the answer %s', async (flags, answer) => {
  const { script, build } = clone(OWN);
  const offer = 'if (!process.argv.includes("download")) { console.log("ADDRESS"); process.exit(3); }';
  writeFileSync(script, `${offer}\n${readFileSync(script, 'utf8')}`);
  const problem = { code: 'KN0897', hint: expect.stringContaining('ADDRESS') as unknown };
  for (const refusal of [false, undefined]) await expect(build({}, refusal)).rejects.toMatchObject({ problem });
  expect(await build(flags, answer)).toBe(`--fast --offer --arch ${OWN} --node download`);
});

test.each([
  [true, true, 'download'],
  [true, false, 'running'],
  [false, true, 'running'],
  [undefined, true, 'running'],
])(
  'with an outdated Node.js, the answer %s and a reachable mirror (%s), the source is %s',
  async (answer, works, source) => {
    const { script, build } = clone(OWN);
    const offer = `if (!process.argv.includes("--node")) process.exit(4);
    if (process.argv.includes("download") && !${works}) process.exit(1);`;
    writeFileSync(script, `${offer}\n${readFileSync(script, 'utf8')}`);
    expect(await build({}, answer)).toContain(`--node ${source}`);
  },
);

test('an update needs a build only for an older Kornak that apt cannot replace', () => {
  const old = { installed: '0.9.0', available: ['0.9.1'], isConfigured: true, isHeld: false };
  expect(needsFileFor('0.10.0', old)).toBe(true);
  for (const change of [{ installed: '0.10.0' }, { available: ['0.10.0'] }, { isHeld: true }])
    expect(needsFileFor('0.10.0', { ...old, ...change })).toBe(false);
  expect(needsFileFor('0.10.0', undefined)).toBe(false);
});

test('a failed build is reported with its cause, and an installed kornakctl builds none', async () => {
  const { script, build } = clone(OWN);
  writeFileSync(script, 'console.error("strip is not on PATH"); process.exit(1)');
  const problem = { code: 'KN0899', message: expect.stringContaining('strip') as unknown };
  await expect(build()).rejects.toMatchObject({ problem });
  rmSync(script);
  expect(await build()).toBeUndefined();
});
