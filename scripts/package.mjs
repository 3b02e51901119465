// `npm run package`: builds the Debian package in build/.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { buildProblem } from '../bin/build-problem.cjs';
import { checkPlatform } from '../bin/check-platform.cjs';
import { pathsBelow, writeDeb } from './package/archives.mjs';
import { checksumList } from './package/checksum.mjs';
import { copyrightText } from './package/copyright.mjs';
import { olderNodeWarning } from './package/node-download.mjs';
import { chooseRuntime, NODE_PROGRAM, RUNTIME_MANIFEST } from './package/node-runtime.mjs';
import { stripIfPossible } from './package/tools.mjs';

const root = resolve(import.meta.dirname, '..');
const build = join(root, 'build');
const HOME = 'usr/lib/kornak';
const DOC = 'usr/share/doc/kornak';
const COMPLETIONS = {
  bash: 'usr/share/bash-completion/completions/kornakctl',
  zsh: 'usr/share/zsh/vendor-completions/_kornakctl',
  fish: 'usr/share/fish/vendor_completions.d/kornakctl.fish',
};
/** Files that a running program never reads. */
const UNUSED = /(\.(map|ts|mts|cts|tsbuildinfo)|\/(\.[^/]+|(readme|changelog)[^/]*)|\/node_modules\/.*\/history\.md)$/i;
/** With this exit code, the output is the address of Node.js. Setup then asks in its own terminal. */
const NEEDS_DOWNLOAD = 3;
const OFFERS_DOWNLOAD = 4;

const output = (program, args, cwd = root) =>
  execFileSync(program, args, { cwd, encoding: 'utf8', maxBuffer: 1e8, stdio: ['ignore', 'pipe', 'inherit'] });

function put(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

/** Leaves out hidden files, such as the .DS_Store of macOS. */
function copySource(name, target) {
  cpSync(join(root, name), target, { recursive: true, filter: (path) => !basename(path).startsWith('.') });
}

async function agrees(question) {
  const reader = createInterface({ input: process.stdin, output: process.stderr, terminal: false });
  process.stderr.write(`${question} [y/N]: `);
  const { value: answer = '' } = await reader[Symbol.asyncIterator]().next();
  reader.close();
  return /^y(es)?$/i.test(answer.trim());
}

const hasTerminal = () => process.stdin.isTTY && process.stderr.isTTY;

/** With --offer, the caller asks the user, and runs the build again. */
async function offerDownload(url, { offer }) {
  const why = `Node.js ${process.versions.node} gets no more security fixes`;
  if (!offer) return hasTerminal() && agrees(`${why}. Download ${url} for the package?`);
  console.log(url);
  throw Object.assign(new Error(why), { exitCode: OFFERS_DOWNLOAD });
}

/** Throws unless the user agrees. */
async function confirmDownload(url, why) {
  if (!hasTerminal()) console.log(url);
  else if (await agrees(`The package needs Node.js for Linux. Download ${url}?`)) return;
  const remedy =
    'Add "--node download" to get a verified Node.js for Linux, or "--node ARCHIVE" for one from nodejs.org.';
  throw Object.assign(new Error(`${why}.\n${remedy}`), { exitCode: NEEDS_DOWNLOAD });
}

function addProgram(stage, cpu) {
  const home = join(stage, HOME);
  for (const name of [
    'bin',
    'dist',
    // For `kornakctl alerts runbook`, because minimal systems do not install /usr/share/doc.
    'docs/troubleshoot/runbook.md',
    'package.json',
    'package-lock.json',
    ...readdirSync(root).filter((it) => it.endsWith('.schema.json')),
  ])
    copySource(name, join(home, name));
  output(
    'npm',
    [
      'ci',
      '--omit=dev',
      '--prefer-offline',
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
      '--no-bin-links',
      '--include=optional',
      '--os=linux',
      `--cpu=${cpu}`,
      '--prefix',
      home,
    ],
    home,
  );
  // npm ignores the failure of an optional package. Without this one, the agent cannot use systemd or a watchdog.
  if (!existsSync(join(home, `node_modules/@koromix/koffi-linux-${cpu}`)))
    throw new Error(
      `npm did not install @koromix/koffi-linux-${cpu}; check the access to npm's registry, and try again`,
    );
  for (const path of ['package-lock.json', 'dist/lab', 'dist/sim'])
    rmSync(join(home, path), { recursive: true, force: true });
  for (const path of pathsBelow(home))
    if (UNUSED.test(`/${path}`) || /koffi-.*musl|musl_[^/]+$/.test(path))
      rmSync(join(home, path), { recursive: true, force: true });
  for (const path of pathsBelow(home)) if (path.endsWith('.node')) stripIfPossible(join(home, path), cpu);
  for (const name of readdirSync(join(home, 'bin'))) {
    const path = join(home, 'bin', name);
    put(path, readFileSync(path, 'utf8').replace(/^#!.*/, `#!${NODE_PROGRAM}`));
  }
  mkdirSync(join(stage, 'usr/bin'));
  for (const name of ['kornak', 'kornakctl']) symlinkSync(`../lib/kornak/bin/${name}`, join(stage, 'usr/bin', name));
  copySource('packaging/systemd', join(stage, 'lib/systemd/system'));
  cpSync(join(root, 'packaging/needrestart.conf'), join(stage, 'etc/needrestart/conf.d/kornak.conf'));
}

async function addDocumentation(stage, { version, maintainer, date }) {
  const compressed = (text) => gzipSync(text, { level: 9 });
  const { manPages } = await import('./package/man-pages.mjs');
  for (const [name, text] of Object.entries(manPages({ version, date: date.toISOString().slice(0, 10) })))
    put(join(stage, `usr/share/man/man1/${name}.1.gz`), compressed(text));
  for (const [shell, path] of Object.entries(COMPLETIONS))
    put(join(stage, path), output(process.execPath, ['bin/kornakctl', 'completion', shell]));
  for (const name of ['docs', 'README.md', 'openapi.json']) copySource(name, join(stage, DOC, name));
  put(join(stage, DOC, 'NEWS.gz'), compressed(readFileSync(join(root, 'CHANGELOG.md'))));
  const signature = ` -- ${maintainer}  ${date.toUTCString().replace('GMT', '+0000')}`;
  const entry = `kornak (${version}) stable; urgency=medium\n\n  * See NEWS.gz for the changes in this version.\n\n${signature}\n`;
  put(join(stage, DOC, 'changelog.gz'), compressed(entry));
}

/** Sets Debian's file modes, and returns the regular files. */
function normalize(stage) {
  const files = [];
  for (const path of ['.', ...pathsBelow(stage)]) {
    const stat = lstatSync(join(stage, path));
    if (stat.isSymbolicLink()) continue;
    const isProgram = /^usr\/lib\/kornak\/(node\/)?bin\/[a-z-]+$/.test(path);
    chmodSync(join(stage, path), stat.isDirectory() || isProgram ? 0o755 : 0o644);
    if (stat.isFile()) files.push({ path, size: stat.size });
  }
  return files;
}

function addControl(stage, values) {
  const source = join(root, 'packaging/debian');
  put(join(stage, 'usr/share/lintian/overrides/kornak'), readFileSync(join(source, 'lintian-overrides')));
  const files = normalize(stage);
  const fields = { ...values, size: files.reduce((sum, { size }) => sum + Math.ceil(size / 1024), 0) };
  const control = join(stage, 'DEBIAN');
  put(
    join(control, 'control'),
    readFileSync(join(source, 'control'), 'utf8').replaceAll(/@(\w+)@/g, (_, name) => fields[name.toLowerCase()]),
  );
  const unchanging = files.map(({ path }) => path).filter((path) => !path.startsWith('etc/'));
  put(join(control, 'md5sums'), checksumList(stage, unchanging, 'md5'));
  for (const name of ['conffiles', 'triggers', 'preinst', 'postinst', 'prerm', 'postrm']) {
    cpSync(join(source, name), join(control, name));
    chmodSync(join(control, name), /^p(re|ost)/.test(name) ? 0o755 : 0o644);
  }
}

async function main() {
  const { values } = parseArgs({
    options: {
      version: { type: 'string' },
      out: { type: 'string' },
      node: { type: 'string' },
      arch: { type: 'string' },
      fast: { type: 'boolean' },
      offer: { type: 'boolean' },
    },
  });
  checkPlatform({ needsLinux: false });
  const addRuntime = await chooseRuntime(values, build, (url, why) =>
    why === undefined ? offerDownload(url, values) : confirmDownload(url, why),
  );
  process.umask(0o022);
  const release = {
    version: values.version ?? JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version,
    maintainer: `${process.env.DEBFULLNAME ?? 'Kornak maintainers'} <${process.env.DEBEMAIL ?? 'maintainers@kornak.invalid'}>`,
    date: new Date(Number(process.env.SOURCE_DATE_EPOCH) * 1000 || Date.now()),
  };
  if (!values.fast || buildProblem(root) !== undefined)
    execFileSync(process.execPath, [join(root, 'scripts/build.mjs')], { stdio: 'inherit' });
  const out = resolve(values.out ?? build);
  for (const dir of [build, out]) mkdirSync(dir, { recursive: true });
  const stage = mkdtempSync(join(build, 'package-'));
  try {
    const runtime = await addRuntime(stage);
    const components = runtime.components.map(({ name, version, license }) => ({ name, version, license }));
    put(
      join(stage, RUNTIME_MANIFEST),
      JSON.stringify({ version: 1, origin: runtime.origin, cpu: runtime.cpu, components }),
    );
    addProgram(stage, runtime.cpu);
    put(join(stage, DOC, 'copyright'), copyrightText(root, runtime));
    await addDocumentation(stage, release);
    addControl(stage, { ...release, ...runtime });
    const file = join(out, `kornak_${release.version}_${runtime.architecture}.deb`);
    // Setup would take the file of an interrupted build for a package.
    writeDeb(stage, `${file}.part`, { isFast: values.fast, date: release.date });
    renameSync(`${file}.part`, file);
    const warning = olderNodeWarning(components.find(({ name }) => name === 'nodejs').version);
    if (warning !== undefined) console.error(warning);
    console.log(file);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

await main().catch((error) => {
  console.error(`error: ${error.message}`);
  process.exitCode = error.exitCode ?? 1;
});
