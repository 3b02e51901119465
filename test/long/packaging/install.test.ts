// Builds a release of the last commit, and installs each file the way users do. Needs git and an npm registry.
// KORNAK_TEST_RELEASE may name a directory that has the files already.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createReleaseKey } from '../../../lab/debian/signed-repository.ts';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { MachineRoom, machinesMissing } from '../../../lab/machines/machines.ts';
import { ownVersion } from '../../../src/client/own-version.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { privateApt } from '../../support/private-apt.ts';
import { hasPrograms } from './build-package.ts';

const timeout = 900_000;
const PORTABLE = `kornak-${ownVersion()}-linux-${process.arch}`;
const FAILOVER = 'wait 1; kill-leader; wait 10; restore; wait 1; quit';
const RECOVERED = /recovered=yes .* lost=0 streaming=2\/2/;
const PRINT_VERSIONS = 'kornak --version; kornakctl version; patronictl version';
const VERSIONS = ['kornak', 'kornakctl version', 'patronictl version'].map((it) => `${it} ${ownVersion()}`).join('\n');

const prebuilt = process.env['KORNAK_TEST_RELEASE'];
let directory: string;
let files: string;

/** Returns the standard output. Rejects unless the exit code is 0. */
async function run(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  // `npm run` exports the paths of this checkout, which a user's shell would not have.
  const env = { ...process.env, npm_config_local_prefix: undefined, npm_package_json: undefined };
  const { stdout } = await promisify(execFile)(program, args, { cwd, env, timeout, maxBuffer: 1e8 });
  return stdout.trim();
}

/** The clone is deleted afterwards, so that nothing can depend on it. */
async function withClone(work: (clone: string) => Promise<unknown>): Promise<void> {
  const clone = await mkdtemp(join(directory, 'clone-'));
  await run(directory, 'git', 'clone', '--quiet', PACKAGE_ROOT, clone);
  await work(clone);
  await rm(clone, { recursive: true });
}

async function expectFailover(shell: (script: string) => Promise<string>, demoDir: string): Promise<void> {
  expect(await shell(PRINT_VERSIONS)).toBe(VERSIONS);
  expect(await shell(`kornak demo --dir '${demoDir}' --script '${FAILOVER}' 2>&1 || :`)).toMatch(RECOVERED);
}

const shellWith = (prefix: string) => (script: string) => run('/', 'sh', '-ec', `PATH=$0/bin:$PATH; ${script}`, prefix);

async function machineWithoutNode(): Promise<Machine> {
  const room = await MachineRoom.create(['pg1']);
  onTestFinished(() => room.remove());
  await cp(files, join(room.sharedDir, 'release'), { recursive: true });
  expect(await room.at('pg1').run('command -v node kornak || :')).toBe('');
  return room.at('pg1');
}

describe.skipIf(!existsSync(join(PACKAGE_ROOT, '.git')) || !hasPrograms('micromamba'))('a release', { timeout }, () => {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'kornak-install-'));
    // The demo runs the installed programs as the owner of PostgreSQL.
    await chmod(directory, 0o755);
    files = join(directory, 'files');
    if (prebuilt !== undefined) await cp(prebuilt, files, { recursive: true });
    else
      await withClone(async (clone) => {
        await run(clone, 'npm', 'ci', '--ignore-scripts');
        const key = await createReleaseKey();
        const release = ['npm', 'run', 'release', '--', '--fast', '--sign-key', key.name];
        try {
          await run(clone, 'env', `GNUPGHOME=${key.env.GNUPGHOME}`, ...release);
        } finally {
          await key.remove();
        }
        await cp(join(clone, 'build/release'), files, { recursive: true });
      });
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  // The workflow has no key, so the files that it supplies are unsigned.
  if (prebuilt === undefined || existsSync(join(prebuilt, 'SHA256SUMS.asc')))
    test('has signed checksums, and a repository from which apt gets its package', async () => {
      const key = join(files, 'apt/kornak.asc');
      const keyring = join(directory, 'kornak.gpg');
      await run(files, 'gpg', '--homedir', directory, '--output', keyring, '--dearmor', key);
      await run(files, 'gpgv', '--keyring', keyring, 'SHA256SUMS.asc', 'SHA256SUMS');
      const root = join(directory, 'apt-root');
      const apt = privateApt(root, `copy:${files}/apt`, key);
      for (const args of [['update'], ['download', 'kornak']])
        expect(await apt(...args)).toMatchObject({ code: 0, stderr: '' });
      expect(await run(root, 'sha256sum', '--check', '--ignore-missing', join(files, 'SHA256SUMS'))).toMatch(
        /\.deb: OK$/,
      );
    });

  test('has a checksum for each file, and an SBOM of what is shipped', async () => {
    expect((await run(files, 'sha256sum', '--check', 'SHA256SUMS')).match(/: OK$/gm)).toHaveLength(4);
    const text = await readFile(join(files, `${PORTABLE}.cdx.json`), 'utf8');
    const names = (JSON.parse(text) as { components: { name: string }[] }).components.map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['nodejs', 'pg', 'pg-protocol', 'koffi', 'preact']));
    expect(text).not.toMatch(/vitest|koffi-darwin/);
  });

  test.skipIf(machinesMissing())('survives a failover when installed from the Debian package', async () => {
    const machine = await machineWithoutNode();
    await machine.run(`apt-get -qq update; apt-get -qq install ${SHARED}/release/*.deb`);
    await expectFailover((script) => machine.run(script), '/tmp/demo');
  });

  test.skipIf(machinesMissing())('survives a failover when installed from the portable archive', async () => {
    const machine = await machineWithoutNode();
    await machine.run(`mkdir '/opt/my tools'; cd '/opt/my tools'; tar -xf ${SHARED}/release/${PORTABLE}.tar.gz
      ln -s "$PWD"/${PORTABLE}/bin/* /usr/bin
      cp ${PORTABLE}/lib/systemd/system/* /etc/systemd/system
      systemd-analyze verify --recursive-errors=no --man=no kornak.service`);
    await expectFailover((script) => machine.run(script), '/tmp/demo');
  });

  test('survives a failover when installed from the npm tarball', async () => {
    const prefix = join(directory, 'from-tarball');
    await run(directory, 'npm', 'install', '--global', '--prefix', prefix, join(files, `kornak-${ownVersion()}.tgz`));
    const has = (path: string): boolean => existsSync(join(prefix, 'lib/node_modules/kornak', path));
    expect(['LICENSE', 'src', 'dist/lab', 'dist/sim'].filter(has)).toEqual(['LICENSE']);
    await expectFailover(shellWith(prefix), `${prefix}-demo`);
  });

  test('survives a failover when installed from a git URL', async () => {
    const prefix = join(directory, 'from-git');
    await withClone((clone) => run(directory, 'npm', 'install', '--global', '--prefix', prefix, `git+file://${clone}`));
    expect(await readdir(join(prefix, 'lib/node_modules'))).toEqual(['kornak']);
    await expectFailover(shellWith(prefix), `${prefix}-demo`);
  });
});
