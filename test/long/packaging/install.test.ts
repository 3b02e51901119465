// Installs the last commit the way users do. Needs git and an npm registry.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ownVersion } from '../../../src/client/own-version.ts';

const repository = resolve(import.meta.dirname, '../../..');
const timeout = 600_000;

let directory: string;
let clone: string;
let prefix: string;

/** Returns the standard output. Rejects unless the exit code is 0. */
async function run(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  // `npm run` exports the paths of this checkout, which a user's shell would not have.
  const env = { ...process.env, npm_config_local_prefix: undefined, npm_package_json: undefined };
  const { stdout } = await promisify(execFile)(program, args, { cwd, env, timeout, maxBuffer: 1e8 });
  return stdout.trim();
}

async function expectWorkingPrograms(): Promise<void> {
  await rm(clone, { recursive: true });
  expect(await run('/', join(prefix, 'bin/kornak'), '--version')).toBe(`kornak ${ownVersion()}`);
  for (const name of ['kornakctl', 'patronictl'])
    expect(await run('/', join(prefix, 'bin', name), 'version')).toBe(`${name} version ${ownVersion()}`);
}

describe.skipIf(!existsSync(join(repository, '.git')))('installing from a fresh clone', { timeout }, () => {
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'kornak-install-'));
    // The demo runs the installed programs as the owner of PostgreSQL.
    await chmod(directory, 0o755);
    clone = join(directory, 'clone');
    prefix = join(directory, 'prefix');
    await run(directory, 'git', 'clone', '--quiet', repository, clone);
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  test('npm pack gives a package whose demo survives a failover', async () => {
    const tarball = `kornak-${ownVersion()}.tgz`;
    expect((await run(clone, 'npm', 'pack')).split('\n').at(-1)).toBe(tarball);
    await run(directory, 'npm', 'install', '--global', '--prefix', prefix, join(clone, tarball));
    await expectWorkingPrograms();
    const installed = await readdir(join(prefix, 'lib/node_modules/kornak'));
    expect(installed).toContain('LICENSE');
    expect(installed).not.toContain('src');
    const built = await readdir(join(prefix, 'lib/node_modules/kornak/dist'));
    expect(built.filter((name) => ['lab', 'sim'].includes(name))).toEqual([]);

    const script = 'wait 1; kill-leader; wait 10; restore; wait 1; quit';
    const args = ['demo', '--dir', join(directory, 'demo'), '--script', script];
    expect(await run('/', join(prefix, 'bin/kornak'), ...args)).toMatch(/recovered=yes .* lost=0 /);
  });

  test('npm install --global from a git URL gives working programs', async () => {
    await run(directory, 'npm', 'install', '--global', '--prefix', prefix, `git+file://${clone}`);
    await expectWorkingPrograms();
    expect(await readdir(join(prefix, 'lib/node_modules'))).toEqual(['kornak']);
  });
});
