// Rearranges the files of the Debian package into an archive that runs from any directory.
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';

const LAUNCHER = join(import.meta.dirname, '../../packaging/portable/launcher');

/** Consumes the directory `unpacked`. The archive has one directory, which is named like the file. */
export function writePortableArchive(unpacked, file, epochSeconds) {
  const name = basename(file, '.tar.gz');
  const top = join(unpacked, name);
  renameSync(join(unpacked, 'usr'), top);
  renameSync(join(unpacked, 'lib/systemd'), join(top, 'lib/systemd'));
  for (const path of ['share/lintian', 'lib/kornak/node/ssl'])
    rmSync(join(top, path), { recursive: true, force: true });
  for (const program of ['kornak', 'kornakctl', 'patronictl']) {
    const path = join(top, 'bin', program);
    rmSync(path, { force: true });
    copyFileSync(LAUNCHER, path);
    chmodSync(path, 0o755);
  }
  const normalized = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', `--mtime=@${epochSeconds}`];
  execFileSync('tar', [...normalized, '-czf', file, '-C', unpacked, name], { stdio: 'inherit' });
}
