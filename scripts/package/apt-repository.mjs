// Writes a static apt repository, with the suite "stable" and the component "main". Any web server can serve it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { checksumOf } from './checksum.mjs';

/** Both always get an index, because apt complains about a repository that lacks the host's architecture. */
const ARCHITECTURES = ['amd64', 'arm64'];

/** Copies the files `packages` into `dir`, and replaces its indexes. `signer` comes from `signerFor`. */
export function writeAptRepository(dir, packages, signer) {
  const put = (path, content) => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), content);
  };
  const entries = distinct(packages.map(describePackage));
  for (const { file, path } of entries) put(path, readFileSync(file));
  const indexLines = ARCHITECTURES.map((architecture) => {
    const own = entries.filter((entry) => [architecture, 'all'].includes(entry.architecture));
    const index = Buffer.from(own.map(({ stanza }) => stanza).join('\n'));
    const folder = `main/binary-${architecture}`;
    // By its checksum, a host finds the index of the InRelease that it has, even during an upload or behind a cache.
    for (const name of ['Packages', `by-hash/SHA256/${checksumOf(index)}`])
      put(`dists/stable/${folder}/${name}`, index);
    return ` ${checksumOf(index)} ${index.length} ${folder}/Packages\n`;
  });
  // There is no Valid-Until, because nothing signs the repository again between releases.
  const release = `Origin: Kornak
Label: Kornak
Suite: stable
Codename: stable
Date: ${new Date().toUTCString().replace('GMT', 'UTC')}
Architectures: ${ARCHITECTURES.join(' ')}
Components: main
Acquire-By-Hash: yes
SHA256:
${indexLines.join('')}`;
  put('kornak.asc', signer.publicKey);
  put('dists/stable/InRelease', signer.clearSigned(release));
}

function describePackage(file) {
  const control = execFileSync('dpkg-deb', ['--field', file], { encoding: 'utf8', stdio: 'pipe' }).trimEnd();
  const field = (name) => new RegExp(`^${name}: (.*)`, 'm').exec(control)?.[1];
  const architecture = field('Architecture');
  if (field('Package') !== 'kornak' || ![...ARCHITECTURES, 'all'].includes(architecture))
    throw new Error(`${file} is not a Kornak package for amd64 or arm64`);
  const path = `pool/kornak_${field('Version')}_${architecture}.deb`;
  const content = readFileSync(file);
  const stanza = `${control}\nFilename: ${path}\nSize: ${content.length}\nSHA256: ${checksumOf(content)}\n`;
  return { file, path, architecture, stanza };
}

/** Refuses two builds of one version, because hosts that have the first would never get the second. */
function distinct(entries) {
  const byPath = new Map(entries.map((entry) => [entry.path, entry]));
  const clash = entries.find(({ path, stanza }) => byPath.get(path).stanza !== stanza);
  if (clash !== undefined)
    throw new Error(`${clash.file} differs from another package of its version; raise the version, or leave it out`);
  return [...byPath.values()];
}
