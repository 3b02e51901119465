// Copies Node.js into the package: from conda-forge, from an official archive, or the one that runs this script. Each
// way returns the runtime's origin, architecture, Debian dependencies and components.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { judgeNode } from '../setup/node-version.mjs';
import { checkGivenArchive, download, isDownloaded, pinnedArchive } from './node-download.mjs';
import { isPackagedVersion, packingObstacle, runningNode } from './running-node.mjs';
import { hasTool, stripIfPossible } from './tools.mjs';

export const NODE_PREFIX = '/usr/lib/kornak/node';
/** Its own name tells it apart from the host's Node.js in a process list. */
export const NODE_PROGRAM = `${NODE_PREFIX}/bin/kornak-node`;
/** Says where the runtime came from, and what it consists of. */
export const RUNTIME_MANIFEST = `${NODE_PREFIX}/runtime.json`;

const GLIBC = '2.28';
const LIBC = `libc6 (>= ${GLIBC})`;
const ARCHIVE_PROGRAM = /^(node-v(\d+\.\d+\.\d+)-linux-(x64|arm64))\/bin\/node$/;
const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };
const CONDA_PLATFORMS = { x64: 'linux-64', arm64: 'linux-aarch64' };
/** Below the prefix of an official archive, and of NodeSource's packages. */
const LICENSE_FILES = ['LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright', 'share/doc/node/LICENSE'];

/**
 * Returns a function that adds the runtime to a directory. `node` is conda-forge, running, download or an archive. The
 * default is the first of these that works here. Before a download by default, it awaits `confirmDownload(url, why)`.
 * If the running Node.js could be packed but gets no security fixes, `why` is undefined, and the answer may be false.
 */
export async function chooseRuntime({ node, arch }, cacheDir, confirmDownload) {
  if (![undefined, 'conda-forge', 'running', 'download'].includes(node)) {
    if (arch !== undefined) throw new Error('--arch cannot be used with an archive, which has its own architecture');
    // npm runs scripts in the package's root, and says where it was called.
    const given = resolve(process.env.INIT_CWD ?? '.', node);
    checkGivenArchive(given);
    return (stage) => addArchiveRuntime(stage, given);
  }
  return runtimeFromSource(node, cpuOf(arch ?? process.arch), cacheDir, confirmDownload);
}

async function runtimeFromSource(node, cpu, cacheDir, confirmDownload) {
  const sources = {
    'conda-forge': [condaObstacle, (stage) => addCondaRuntime(stage, cacheDir, cpu)],
    running: [runningObstacle, addRunningRuntime],
  };
  const isOutdated = (name) =>
    name === 'running' && node === undefined && judgeNode(process.version).text !== undefined;
  for (const [name, [obstacleFor, add]] of Object.entries(sources).filter(([each]) => each === (node ?? each))) {
    const obstacle = obstacleFor(cpu);
    if (obstacle === undefined)
      return (isOutdated(name) && (await newerRuntime(cpu, cacheDir, confirmDownload))) || add;
    if (name === node) throw new Error(`${obstacle}; use --node download`);
  }
  const archive = pinnedArchive(cpu, cacheDir);
  if (node === undefined && !isDownloaded(archive)) await confirmDownload(archive.url, runningObstacle(cpu));
  const path = await download(archive);
  return (stage) => addArchiveRuntime(stage, path);
}

async function newerRuntime(cpu, cacheDir, confirmDownload) {
  const archive = pinnedArchive(cpu, cacheDir);
  if (!isDownloaded(archive) && !(await confirmDownload(archive.url))) return undefined;
  const path = await download(archive);
  return (stage) => addArchiveRuntime(stage, path);
}

function condaObstacle() {
  const isPossible = process.platform === 'linux' && ['micromamba', 'readelf'].every(hasTool);
  return isPossible ? undefined : "conda-forge's Node.js needs Linux, with micromamba and binutils on PATH";
}

function runningObstacle(cpu) {
  const obstacle = packingObstacle(runningNode(), cpu);
  return obstacle && `the running Node.js cannot be packed, because ${obstacle}`;
}

function cpuOf(architecture) {
  const [cpu] = Object.entries(ARCHITECTURES).find((names) => names.includes(architecture)) ?? [];
  if (cpu === undefined) throw new Error(`the architecture must be amd64 or arm64, not ${architecture}`);
  return cpu;
}

function addRunningRuntime(stage) {
  const target = join(stage, NODE_PREFIX);
  for (const each of ['bin', 'licenses/nodejs']) mkdirSync(join(target, each), { recursive: true });
  copyFileSync(process.execPath, join(stage, NODE_PROGRAM));
  const license = LICENSE_FILES.map((file) => join(process.execPath, '../..', file)).find(existsSync);
  const link = `See https://github.com/nodejs/node/blob/${process.version}/LICENSE\n`;
  writeFileSync(join(target, 'licenses/nodejs/LICENSE'), license === undefined ? link : readFileSync(license));
  return selfContained('the machine that built the package', process.arch, process.versions.node);
}

/** Nothing from the archive is run, so it may be for another architecture. */
async function addArchiveRuntime(stage, archive) {
  const { pathsBelow, unpack } = await import('./archives.mjs');
  const unpacked = mkdtempSync(join(stage, 'node-'));
  unpack(archive, unpacked, /^[^/]+\/(bin\/node|LICENSE)$/);
  const [program, dir, version, cpu] = pathsBelow(unpacked).flatMap((path) => ARCHIVE_PROGRAM.exec(path) ?? []);
  if (program === undefined || !isPackagedVersion(version))
    throw new Error(
      `${archive} is not an archive of Node.js 20.19 or a later 20, 22 or 24 for Linux, other than 22.23.0 to 22.23.3 and 24.17 to 24.19; get node-vVERSION-linux-x64.tar.gz or its arm64 version from nodejs.org`,
    );
  const target = join(stage, NODE_PREFIX);
  for (const each of ['bin', 'licenses/nodejs']) mkdirSync(join(target, each), { recursive: true });
  renameSync(join(unpacked, program), join(stage, NODE_PROGRAM));
  renameSync(join(unpacked, dir, 'LICENSE'), join(target, 'licenses/nodejs/LICENSE'));
  rmSync(unpacked, { recursive: true });
  return selfContained('the Node.js project', cpu, version);
}

function selfContained(origin, cpu, version) {
  return {
    origin,
    cpu,
    architecture: ARCHITECTURES[cpu],
    libraries: `${LIBC}, libstdc++6`,
    components: [{ name: 'nodejs', version, license: 'MIT' }],
  };
}

/** Downloads Node.js into `cacheDir` once, and copies it with the libraries that it loads. */
function addCondaRuntime(stage, cacheDir, cpu) {
  const cache = join(cacheDir, `node-runtime-${cpu}`);
  // OpenSSL and ICU have the prefix compiled in, so it is rewritten to where the package installs them.
  const place = ['-p', cache, '--relocate-prefix', NODE_PREFIX, '--platform', CONDA_PLATFORMS[cpu]];
  if (!existsSync(join(cache, 'bin/node')))
    execFileSync('micromamba', ['create', '-q', '-y', ...place, '-c', 'conda-forge', 'nodejs=24'], {
      stdio: 'inherit',
      env: { ...process.env, CONDA_OVERRIDE_GLIBC: GLIBC },
    });
  const target = join(stage, NODE_PREFIX);
  const files = nodeWithLibraries(cache);
  for (const dir of ['bin', 'lib', 'ssl']) mkdirSync(join(target, dir), { recursive: true });
  for (const file of files) {
    copyFileSync(join(cache, file), join(target, file));
    stripIfPossible(join(target, file), cpu);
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
  return { origin: 'conda-forge', cpu, architecture: ARCHITECTURES[cpu], libraries: LIBC, components };
}

/** Paths below `prefix`. Unlike ldd, readelf also reads the programs of another architecture. */
function nodeWithLibraries(prefix) {
  const files = new Set(['bin/node']);
  for (const file of files) {
    const entries = execFileSync('readelf', ['--dynamic', join(prefix, file)], { encoding: 'utf8' });
    for (const [, name] of entries.matchAll(/\(NEEDED\).*\[(.+)\]/g))
      if (existsSync(join(prefix, 'lib', name))) files.add(`lib/${name}`);
  }
  return [...files];
}

function condaPackages(prefix) {
  const dir = join(prefix, 'conda-meta');
  return readdirSync(dir)
    .filter((name) => name.endsWith('.json'))
    .toSorted()
    .map((name) => JSON.parse(readFileSync(join(dir, name), 'utf8')));
}
