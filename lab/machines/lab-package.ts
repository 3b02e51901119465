import { cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';

const CONTROL = `Package: kornak
Version: 0
Architecture: all
Maintainer: Kornak maintainers
Description: the real units, and launchers for the checkout that a lab machine mounts
`;

/** Writes `dir`/kornak.deb. The real package takes minutes to build and to unpack. */
export async function buildLabPackage(dir: string): Promise<void> {
  const root = join(dir, 'package');
  for (const path of ['DEBIAN', 'usr/bin']) await mkdir(join(root, path), { recursive: true, mode: 0o755 });
  await writeFile(join(root, 'DEBIAN/control'), CONTROL);
  for (const name of ['kornak', 'kornakctl']) {
    const launcher = `#!/bin/sh\nexec /run/lab/node /run/lab/kornak/bin/${name} "$@"\n`;
    await writeFile(join(root, 'usr/bin', name), launcher, { mode: 0o755 });
  }
  await cp(join(PACKAGE_ROOT, 'packaging/systemd'), join(root, 'usr/lib/systemd/system'), { recursive: true });
  await runChecked(['dpkg-deb', '--root-owner-group', '--build', root, join(dir, 'kornak.deb')]);
}
