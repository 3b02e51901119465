import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  findPackageFile,
  offerBuild,
  packageName,
  type PackageOptions,
} from '../../../src/setup/reconcile/package-file.ts';

const [OWN, OTHER, OTHER_CPU] = process.arch === 'x64' ? ['amd64', 'arm64', 'arm64'] : ['arm64', 'amd64', 'x64'];

/** Its build script writes its arguments into the package. */
function clone(architecture: string) {
  const root = mkdtempSync(join(tmpdir(), 'kornak-test-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const dir of ['scripts', 'build']) mkdirSync(join(root, dir));
  const script = join(root, 'scripts/package.mjs');
  const target = JSON.stringify(join(root, 'build', packageName(architecture)));
  writeFileSync(script, `(await import('node:fs')).writeFileSync(${target}, process.argv.slice(2).join(' '))`);
  const questions: string[] = [];
  const offer = async (more: Partial<PackageOptions>, answer = true) => {
    const options = { file: join(root, 'cluster.yml'), ...more };
    const confirm = (question: string) => Promise.resolve(questions.push(question) > 0 && answer);
    await offerBuild(options, architecture, { confirm, progress: () => undefined }, root);
    const found = findPackageFile(options, architecture, root);
    return found && readFileSync(found, 'utf8');
  };
  return { root, script, questions, offer };
}

test('a missing package is built once, after the user has agreed', async () => {
  const { offer, questions } = clone(OWN);
  expect(await offer({})).toBeUndefined();
  expect(await offer({ builds: 'ask', package: 'misspelled.deb' })).toBeUndefined();
  expect(await offer({ builds: 'ask' }, false)).toBeUndefined();
  expect([await offer({ builds: 'ask' }), await offer({ builds: 'ask' })]).toEqual(['', '']);
  expect(questions).toHaveLength(2);
});

test('another architecture is built from the newest archive for it', async () => {
  const { root, offer, questions } = clone(OTHER);
  expect(await offer({ builds: 'always' })).toBeUndefined();
  const archive = (version: string, cpu: string) => join(root, `node-v${version}-linux-${cpu}.tar.xz`);
  for (const path of [archive('24.9.0', OTHER_CPU), archive('24.11.0', OTHER_CPU), archive('24.12.0', process.arch)])
    writeFileSync(path, '');
  expect(await offer({ builds: 'always' })).toBe(`--node ${archive('24.11.0', OTHER_CPU)}`);
  expect(questions).toEqual([]);
});

test('a failed build is reported with its cause, and an installed kornakctl offers none', async () => {
  const { script, offer } = clone(OWN);
  writeFileSync(script, 'console.error("strip is not on PATH"); process.exit(1)');
  const problem = { code: 'KN0899', message: expect.stringContaining('strip') as unknown };
  await expect(offer({ builds: 'always' })).rejects.toMatchObject({ problem });
  rmSync(script);
  expect(await offer({ builds: 'always' })).toBeUndefined();
});
