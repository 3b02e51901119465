import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, type RunResult } from '../../src/local/process/run.ts';

/** Returns an apt-get whose only source is `url`. It keeps its state and installs in `root`, and ignores this machine's. */
export function privateApt(root: string, url: string, keyFile: string): (...args: string[]) => Promise<RunResult> {
  for (const dir of [
    'etc/apt/apt.conf.d',
    'etc/apt/preferences.d',
    'var/lib/dpkg',
    'var/lib/apt',
    'var/cache/apt',
    'var/log/apt',
  ])
    mkdirSync(join(root, dir), { recursive: true });
  writeFileSync(join(root, 'var/lib/dpkg/status'), '');
  writeFileSync(join(root, 'etc/apt/sources.list'), `deb [signed-by=${keyFile}] ${url} stable main\n`);
  writeFileSync(
    join(root, 'apt.conf'),
    `Dir "${root}"; APT::Sandbox::User "root"; Acquire::http::Proxy "DIRECT";
DPkg::Options { "--root=${root}"; "--log=${root}/var/log/dpkg.log"; "--force-not-root"; };\n`,
  );
  return (...args) => run(['env', '-C', root, `APT_CONFIG=${root}/apt.conf`, 'LC_ALL=C', 'apt-get', '-qy', ...args]);
}
