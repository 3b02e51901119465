// `npm run release`: builds the files of a release in build/release. It does not test, tag or publish anything.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { writeAptRepository } from './package/apt-repository.mjs';
import { checksumList } from './package/checksum.mjs';
import { prepareNodeCheck } from './package/newest-node.mjs';
import { RUNTIME_MANIFEST } from './package/node-runtime.mjs';
import { writePortableArchive } from './package/portable-archive.mjs';
import { sbomOf } from './package/sbom.mjs';
import { signerFor } from './package/signing.mjs';
import { isDirty } from './tiers/checkout.mjs';
import { openViolations, violationText } from './tiers/failures.mjs';
import { readLedger } from './tiers/ledger.mjs';
import { releaseJobs } from './tiers/long-jobs.mjs';
import { hasPassed, statusOf } from './tiers/status.mjs';

const USAGE = `usage: npm run release -- [OPTION...]

  --node ARCHIVE  take Node.js and the architecture from an archive of nodejs.org, instead of conda-forge;
                  "download" gets the pinned one
  --arch ARCH     build for amd64 or arm64, instead of this machine's architecture
  --tag TAG       fail unless TAG is "v" and the version, CHANGELOG.md has a date for that version,
                  "npm run release:check" has passed on this code, every recorded lost commit or second primary is fixed,
                  and the package has the newest Node.js 24 that this machine can get
  --sign-key KEY  also write an apt repository, and sign it and the checksums with this key of your GnuPG keyring
  --include DIR   with --sign-key: also offer the .deb files below DIR, such as earlier releases or the other architecture
  --allow-dirty   build although there are uncommitted changes
  --fast          compress the Debian package less`;

const OPTIONS = {
  node: { type: 'string' },
  arch: { type: 'string' },
  tag: { type: 'string' },
  'sign-key': { type: 'string' },
  include: { type: 'string', multiple: true },
  'allow-dirty': { type: 'boolean' },
  fast: { type: 'boolean' },
  help: { type: 'boolean' },
};

const root = resolve(import.meta.dirname, '..');
const out = join(root, 'build/release');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

const output = (program, args) => execFileSync(program, args, { cwd: root, encoding: 'utf8' });

const hasPassedCheck = () => !isDirty() && statusOf(releaseJobs(), readLedger()).every(hasPassed);

function checkSources({ tag, 'allow-dirty': allowDirty }) {
  if (tag !== undefined) {
    if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but package.json has version ${version}`);
    const heading = /^## .*/m.exec(readFileSync(join(root, 'CHANGELOG.md'), 'utf8'))?.[0] ?? '';
    if (/^## (\S+) \(\d{4}-\d\d-\d\d\)$/.exec(heading)?.[1] !== version)
      throw new Error(`CHANGELOG.md begins with "${heading}"; change that to "## ${version} (YYYY-MM-DD)"`);
    const violations = openViolations().map(violationText);
    if (violations.length > 0) throw new Error(['the release is blocked by:', ...violations].join('\n  '));
  }
  if (!allowDirty && isDirty())
    throw new Error('there are uncommitted changes; commit them, or use --allow-dirty for a trial build');
  if (tag !== undefined && !hasPassedCheck())
    throw new Error('the release check has not passed on this code in this clone; run "npm run release:check"');
}

function buildFiles(files, unpacked, { node = 'conda-forge', arch, fast }, checkNode) {
  const flags = ['--node', node, ...(arch === undefined ? [] : ['--arch', arch]), ...(fast ? ['--fast'] : [])];
  execFileSync(process.execPath, [join(root, 'scripts/package.mjs'), '--out', files, ...flags], { stdio: 'inherit' });
  output('dpkg-deb', ['--extract', join(files, readdirSync(files)[0]), unpacked]);
  const runtime = JSON.parse(readFileSync(join(unpacked, RUNTIME_MANIFEST), 'utf8'));
  if (checkNode) console.log(checkNode(runtime.components.find(({ name }) => name === 'nodejs').version));
  const stem = join(files, `kornak-${version}-linux-${runtime.cpu}`);
  const sbom = sbomOf(root, join(unpacked, 'usr/lib/kornak'), runtime);
  writeFileSync(`${stem}.cdx.json`, `${JSON.stringify(sbom, undefined, 2)}\n`);
  writePortableArchive(unpacked, `${stem}.tar.gz`, process.env.SOURCE_DATE_EPOCH);
  // Building the Debian package has brought dist/ up to date.
  output('npm', ['pack', '--ignore-scripts', '--loglevel=warn', '--pack-destination', files]);
  writeFileSync(join(files, 'SHA256SUMS'), checksumList(files, readdirSync(files).toSorted()));
}

function packagesBelow(dir) {
  if (`${dir}/`.startsWith(`${out}/`)) throw new Error(`the build replaces ${out}; move it elsewhere to include it`);
  const names = readdirSync(dir, { recursive: true }).filter((name) => name.endsWith('.deb'));
  if (names.length === 0) throw new Error(`${dir} has no .deb file`);
  return names.map((name) => join(dir, name)).toSorted();
}

/** Checks the key and the directories. The returned function signs the built files, and says what it did. */
function prepareSigning({ 'sign-key': key, include = [] }) {
  if (key === undefined) {
    if (include.length > 0) throw new Error('--include needs --sign-key');
    return () => 'Nothing is signed, and there is no apt repository. For those, add --sign-key KEY.';
  }
  const included = include.flatMap((dir) => packagesBelow(resolve(process.env.INIT_CWD ?? '.', dir)));
  const signer = signerFor(key);
  return (files) => {
    writeFileSync(join(files, 'SHA256SUMS.asc'), signer.detachedSignature(readFileSync(join(files, 'SHA256SUMS'))));
    writeAptRepository(join(files, 'apt'), [...included, ...packagesBelow(files)], signer);
    return `Signed with the key ${signer.fingerprint}.`;
  };
}

/** A failed build leaves no build/release, so that old or incomplete files cannot be published by mistake. */
async function release(options) {
  checkSources(options);
  const sign = prepareSigning(options);
  const checkNode = options.tag === undefined ? undefined : await prepareNodeCheck();
  process.umask(0o022);
  process.env.SOURCE_DATE_EPOCH ||= output('git', ['log', '-1', '--no-show-signature', '--format=%ct']).trim();
  rmSync(out, { recursive: true, force: true });
  mkdirSync(join(root, 'build'), { recursive: true });
  const stage = mkdtempSync(join(root, 'build/stage-'));
  try {
    buildFiles(join(stage, 'files'), join(stage, 'unpacked'), options, checkNode);
    console.log(sign(join(stage, 'files')));
    renameSync(join(stage, 'files'), out);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
  console.log([`Wrote ${out}:`, ...readdirSync(out)].join('\n  '));
}

try {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help) console.log(USAGE);
  else await release(values);
} catch (error) {
  const isUsage = String(error.code).startsWith('ERR_PARSE_ARGS');
  console.error(isUsage ? `${error.message}\n\n${USAGE}` : `error: ${error.message}`);
  process.exitCode = isUsage ? 2 : 1;
}
