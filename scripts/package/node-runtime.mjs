// Copies conda-forge's Node.js 24 and the libraries that it loads into the package.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';

export const NODE_PREFIX = '/usr/lib/kornak/node';
/** Its own name tells it apart from the host's Node.js in a process list. */
export const NODE_PROGRAM = `${NODE_PREFIX}/bin/kornak-node`;

/** Downloads it into `cache` once. Returns the conda packages whose files were copied, with their licenses. */
export function addNodeRuntime(stage, cache) {
  // OpenSSL and ICU have the prefix compiled in, so it is rewritten to where the package installs them.
  if (!existsSync(join(cache, 'bin/node')))
    execFileSync(
      'micromamba',
      ['create', '-q', '-y', '-p', cache, '--relocate-prefix', NODE_PREFIX, '-c', 'conda-forge', 'nodejs=24'],
      { stdio: 'inherit' },
    );
  const target = join(stage, NODE_PREFIX);
  const files = ['bin/node', ...librariesOf(cache).map((name) => `lib/${name}`)];
  for (const dir of ['bin', 'lib', 'ssl']) mkdirSync(join(target, dir), { recursive: true });
  for (const file of files) {
    copyFileSync(join(cache, file), join(target, file));
    execFileSync('strip', ['--strip-unneeded', join(target, file)]);
  }
  renameSync(join(target, 'bin/node'), join(stage, NODE_PROGRAM));
  // Trust what the host trusts.
  symlinkSync('/etc/ssl/certs/ca-certificates.crt', join(target, 'ssl/cert.pem'));
  symlinkSync('/etc/ssl/certs', join(target, 'ssl/certs'));
  return condaPackages(cache).filter((it) => it.files.some((file) => files.includes(file)));
}

function librariesOf(prefix) {
  const loaded = execFileSync('ldd', [join(prefix, 'bin/node')], { encoding: 'utf8' });
  const paths = [...loaded.matchAll(/=> (.+) \(0x/g)].map(([, path]) => path);
  return paths.filter((path) => path.startsWith(prefix)).map((path) => basename(path));
}

function condaPackages(prefix) {
  const dir = join(prefix, 'conda-meta');
  return readdirSync(dir)
    .filter((name) => name.endsWith('.json'))
    .toSorted()
    .map((name) => JSON.parse(readFileSync(join(dir, name), 'utf8')));
}
