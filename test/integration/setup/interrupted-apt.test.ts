// An update that lost power inside dpkg, with the real apt in a private root.
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../../src/local/process/run.ts';
import { script } from '../../../src/setup/remote/script.ts';
import { parseMachine } from '../../../src/setup/update/observe.ts';
import { privateApt } from '../../support/private-apt.ts';

const PUBLISH = `
  publish() {
    mkdir -p -m 755 package/DEBIAN
    printf 'Package: %s\\nVersion: %s\\nDepends: %s\\nArchitecture: all\\nMaintainer: test\\nDescription: test\\n' "$@" >package/DEBIAN/control
    dpkg-deb -Znone --build package "$1$2.deb"
    { cat package/DEBIAN/control; echo "SHA256: $(sha256sum "$1$2.deb" | cut -c -64)"
      stat -c $'Filename: ./%n\\nSize: %s\\n' "$1$2.deb"; } >>Packages
  }
  for version in 1 2; do publish app $version "lib (= $version)"; publish lib $version ''; done
  publish kept 1 ''; publish kept 2 absent
  echo "deb [trusted=yes] file:$PWD ./" >etc/apt/sources.list; apt-get -qq update`;

test.runIf(existsSync('/usr/bin/apt-get'))('the next run finishes it, and restores the automatic marks', async () => {
  const root = await mkdtemp(join(tmpdir(), 'kornak-apt-'));
  onTestFinished(() => rm(root, { recursive: true }));
  privateApt(root, '', '');
  const env = [
    `APT_CONFIG=${root}/apt.conf`,
    `DPKG_ADMINDIR=${root}/var/lib/dpkg`,
    'PATH=/usr/sbin:/usr/bin:/sbin:/bin',
  ];
  const sh = async (...lines: string[]): Promise<string> => {
    const result = await run([
      'env',
      '-C',
      root,
      ...env,
      'LC_ALL=C',
      'bash',
      '--norc',
      '-euo',
      'pipefail',
      '-c',
      lines.join('\n'),
    ]);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const marks = (...args: string[]): string => script('update/auto-marks.sh', `${root}/marks`, ...args);
  await sh(PUBLISH, 'apt-get -qy install app=1 lib=1 kept=1', 'apt-mark auto lib');
  await sh(
    marks('save', 'app', 'lib'),
    'apt-mark manual lib',
    'dpkg --root="$PWD" --log=/dev/null --force-not-root --unpack lib2.deb',
  );

  const { upgrades, aptError, obstacle, packages } = parseMachine(await sh(script('update/machine.sh', 'no-reboot')));
  expect([Object.fromEntries(upgrades), obstacle]).toEqual([{ app: '2', lib: '2' }, undefined]);
  expect(aptError).toMatch(/app : Depends: lib .* Unmet dependencies/);
  expect(packages.get('kept')?.available).toContain('2');

  await sh(marks('save', 'app', 'lib'), 'apt-get -qy install app=2 lib=2', marks('restore'));
  expect(await sh('apt-mark showauto')).toBe('lib\n');
  expect(await sh('apt-mark manual lib >&2', marks('restore'), 'apt-mark showauto')).toBe('');
});
