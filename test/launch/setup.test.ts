// How `npm start` and `npm test` install programs for a user who is not root, with a stand-in for sudo.
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { buildScratchPackage, type Outcome, type ScratchPackage } from './scratch-package.ts';

const nobody = 65_534;

let scratch: ScratchPackage;

beforeEach(() => {
  scratch = buildScratchPackage(['bin', 'scripts', 'package-lock.json']);
  chmodSync(scratch.root, 0o777);
});

afterEach(() => {
  scratch.remove();
});

/** PATH has only what the test puts into the scratch directory. */
function launch(...args: string[]): Outcome {
  const user = process.getuid?.() === 0 ? { uid: nobody } : {};
  return scratch.run(join(scratch.root, 'scripts/launch.mjs'), args, { env: { PATH: scratch.root }, ...user });
}

function provideSudo(script: string): void {
  scratch.write('sudo', `#!/bin/sh\n${script}\n`);
  chmodSync(join(scratch.root, 'sudo'), 0o755);
}

test.each(['start', 'test', 'install'])('%s without etcd or sudo says what to install, and changes nothing', (mode) => {
  const before = scratch.list();
  const { status, stderr } = launch(mode, '--yes');
  expect(status).toBe(1);
  expect(stderr).toMatch(/etcd 3.4 or newer.*Install them/s);
  expect(stderr.includes('pgBackRest')).toBe(mode !== 'start');
  expect(scratch.list()).toEqual(before);
});

test('a test run that cannot begin counts as failed', () => {
  expect(launch('test').stdout).toBe('0 passed, 1 failed\n');
});

test('a mistyped option is refused before anything is installed', () => {
  expect(launch('test', '--al')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/^unknown argument "--al"/),
  });
});

describe.skipIf(!existsSync('/usr/bin/apt-get'))('with sudo and no terminal', () => {
  test('sudo is not used without --yes', () => {
    provideSudo(': >"$PATH/used"');
    expect(launch('test')).toMatchObject({ status: 1, stderr: expect.stringContaining('npm test -- --yes') });
    expect(scratch.list()).not.toContain('used');
  });

  test("with --yes, sudo runs once and asks for no password, and apt's output goes to the log", () => {
    const programs = 'etcd haproxy pgbouncer pgbackrest ps pgrep curl openssl git perl';
    provideSudo(`echo "$1"; for name in ${programs}; do /bin/ln -s /bin/true "$PATH/$name"; done`);
    expect(launch('install', '--yes')).toMatchObject({ status: 0, stdout: '' });
    expect(readFileSync(join(scratch.root, 'build/install.log'), 'utf8')).toBe('--non-interactive\n');
  });

  test.each([0, 100])('an installer that exits with %i and leaves a program missing has failed', (code) => {
    provideSudo(`echo 'Unable to locate package'; exit ${code}`);
    expect(launch('start', '--yes')).toMatchObject({ status: 1, stderr: expect.stringContaining('Unable to locate') });
  });
});
