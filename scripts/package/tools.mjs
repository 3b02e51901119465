// The programs that the build uses where they are installed.
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export function hasTool(name) {
  return spawnSync(name, ['--version']).error === undefined;
}

/** Only saves space. `strip` cannot read another architecture's files. */
export function stripIfPossible(file, cpu) {
  if (cpu === process.arch && hasTool('strip')) execFileSync('strip', ['--strip-unneeded', file]);
}

/** Packs the directory `stage`. Without dpkg, as on Fedora, it writes the ar archive that deb(5) describes. */
export function writeDeb(stage, file, isFast) {
  if (hasTool('dpkg-deb')) {
    // Debian 12's lintian rejects zstd.
    const compression = isFast ? ['-Zgzip', '-z1'] : ['-Zxz'];
    execFileSync('dpkg-deb', ['--root-owner-group', ...compression, '--build', stage, file]);
    return;
  }
  const options = ['--format=gnu', '--sort=name', '--owner=root:0', '--group=root:0', '--exclude=./DEBIAN'];
  const tar = (dir) => execFileSync('tar', [...options, '-czf', '-', '-C', dir, '.'], { maxBuffer: 1e9 });
  const members = { 'debian-binary': '2.0\n', 'control.tar.gz': tar(join(stage, 'DEBIAN')), 'data.tar.gz': tar(stage) };
  writeFileSync(file, '!<arch>\n');
  for (const [name, content] of Object.entries(members)) {
    // The name, time, owner, group, mode and size, in columns.
    appendFileSync(file, `${name.padEnd(16)}0           0     0     100644  ${String(content.length).padEnd(10)}\`\n`);
    appendFileSync(file, content);
    if (content.length % 2 === 1) appendFileSync(file, '\n');
  }
}
