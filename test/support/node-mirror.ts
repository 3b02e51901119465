// Stands in for nodejs.org. Its archive is not the real one, so the checkout under test must pin another checksum.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { create } from 'tar';

/** Packs `program` as bin/node into the mirror `dir`, and pins it in `checkout`, which must be a copy. Returns its URL path. */
export function mirrorNode(dir: string, checkout: string, program: string): string {
  const pinFile = join(checkout, 'scripts/package/pinned-node.json');
  const { version } = JSON.parse(readFileSync(pinFile, 'utf8')) as { version: string };
  const name = `node-v${version}-linux-${process.arch}`;
  const cwd = join(dir, `v${version}`);
  const file = join(cwd, `${name}.tar.gz`);
  mkdirSync(join(cwd, name, 'bin'), { recursive: true });
  writeFileSync(join(cwd, name, 'bin/node'), readFileSync(program), { mode: 0o755 });
  writeFileSync(join(cwd, name, 'LICENSE'), 'MIT');
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(cwd, name, 'bin/npm'));
  create({ cwd, file, sync: true, gzip: { level: 1 } }, [name]);
  rmSync(join(cwd, name), { recursive: true });
  const checksum = createHash('sha256').update(readFileSync(file)).digest('hex');
  writeFileSync(pinFile, JSON.stringify({ version, sha256: { [process.arch]: checksum } }));
  return file.slice(dir.length);
}
