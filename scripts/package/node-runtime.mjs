// Copies Node.js into the package, from conda-forge or from an official archive. Both ways return the runtime's origin,
// architecture, Debian dependencies and components.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { judgeNode } from '../setup/node-version.mjs';

export const NODE_PREFIX = '/usr/lib/kornak/node';
/** Its own name tells it apart from the host's Node.js in a process list. */
export const NODE_PROGRAM = `${NODE_PREFIX}/bin/kornak-node`;
/** Says where the runtime came from, and what it consists of. */
export const RUNTIME_MANIFEST = `${NODE_PREFIX}/runtime.json`;

const LIBC = 'libc6 (>= 2.28)';
const ARCHIVE_PROGRAM = /^(node-v((\d+)\.\d+\.\d+)-linux-(x64|arm64))\/bin\/node$/m;
const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };
/** The releases with long-term support. */
const MAJOR_VERSIONS = new Set(['20', '22', '24']);

/** Nothing from the archive is run, so it may be for another architecture. */
export function addArchiveRuntime(stage, archive) {
  const tar = (...args) =>
    execFileSync('tar', ['-f', archive, ...args], { encoding: 'utf8', maxBuffer: 1e8, stdio: 'pipe' });
  const [program, dir, version, major, cpu] = ARCHIVE_PROGRAM.exec(tar('-t')) ?? [];
  if (program === undefined || !MAJOR_VERSIONS.has(major) || !judgeNode(version).fit)
    throw new Error(
      `${archive} is not an archive of Node.js 20.19 or a later 20, 22 or 24 for Linux; get node-vVERSION-linux-x64.tar.xz or its arm64 version from nodejs.org`,
    );
  const target = join(stage, NODE_PREFIX);
  for (const each of ['bin', 'licenses/nodejs']) mkdirSync(join(target, each), { recursive: true });
  tar('-x', '--no-same-owner', '-C', target, program, `${dir}/LICENSE`);
  renameSync(join(target, program), join(stage, NODE_PROGRAM));
  renameSync(join(target, dir, 'LICENSE'), join(target, 'licenses/nodejs/LICENSE'));
  rmSync(join(target, dir), { recursive: true });
  return {
    origin: 'the Node.js project',
    cpu,
    architecture: ARCHITECTURES[cpu],
    libraries: `${LIBC}, libstdc++6`,
    components: [{ name: 'nodejs', version, license: 'MIT' }],
  };
}

/** Downloads Node.js 24 into `cache` once, and copies it with the libraries that it loads. */
export function addCondaRuntime(stage, cache) {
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
  const components = condaPackages(cache).filter((it) => it.files.some((file) => files.includes(file)));
  for (const { name, extracted_package_dir: dir } of components) {
    const licenses = join(dir, 'info/licenses');
    if (existsSync(licenses)) cpSync(licenses, join(target, 'licenses', name), { recursive: true });
  }
  const architecture = execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim();
  return { origin: 'conda-forge', cpu: process.arch, architecture, libraries: LIBC, components };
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
