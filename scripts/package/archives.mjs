// Reads tar archives and writes Debian packages, without GNU tar or dpkg.
import { execFileSync } from 'node:child_process';
import { appendFileSync, lstatSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { extract, Header } from 'tar';
import { hasTool } from './tools.mjs';

const TAR_BLOCK = 512;

/** Relative, with each directory before its contents. Unlike a recursive readdir, it does not follow links. */
export function pathsBelow(dir) {
  return readdirSync(dir, { withFileTypes: true })
    .flatMap((entry) => [
      entry.name,
      ...(entry.isDirectory() ? pathsBelow(join(dir, entry.name)).map((path) => `${entry.name}/${path}`) : []),
    ])
    .toSorted((a, b) => (a < b ? -1 : 1));
}

/** Unpacks at least the files that match `wanted`. Node.js cannot decompress xz, so that needs GNU or BSD tar. */
export function unpack(file, dir, wanted) {
  const filter = (path, { type }) => type === 'File' && wanted.test(path);
  try {
    if (file.endsWith('xz')) execFileSync('tar', ['-xof', file, '-C', dir], { stdio: 'pipe' });
    else void extract({ file, cwd: dir, filter, sync: true, strict: true, preserveOwner: false });
  } catch (cause) {
    throw new Error(`cannot unpack ${file}: ${cause.message.trim()}; use a complete .tar.gz from nodejs.org`, {
      cause,
    });
  }
}

/** Packs the directory `stage` as deb(5) describes. Unless `isFast`, it prefers dpkg-deb, whose xz is smaller. */
export function writeDeb(stage, file, { isFast, date }) {
  if (!isFast && hasTool('dpkg-deb')) {
    // Debian 12's lintian rejects zstd.
    execFileSync('dpkg-deb', ['--root-owner-group', '-Zxz', '--build', stage, file]);
    return;
  }
  const packed = (dir) => {
    const paths = ['', ...pathsBelow(dir).filter((path) => !/^DEBIAN(\/|$)/.test(path))];
    const blocks = [...paths.flatMap((path) => tarEntry(dir, path, date)), Buffer.alloc(2 * TAR_BLOCK)];
    return gzipSync(Buffer.concat(blocks), { level: isFast ? 1 : 9 });
  };
  const members = {
    'debian-binary': '2.0\n',
    'control.tar.gz': packed(join(stage, 'DEBIAN')),
    'data.tar.gz': packed(stage),
  };
  writeFileSync(file, '!<arch>\n');
  for (const [name, content] of Object.entries(members)) {
    // The name, time, owner, group, mode and size, in columns.
    appendFileSync(file, `${name.padEnd(16)}0           0     0     100644  ${String(content.length).padEnd(10)}\`\n`);
    appendFileSync(file, content);
    if (content.length % 2 === 1) appendFileSync(file, '\n');
  }
}

/** The header, the content and the padding. The entry belongs to root, whoever builds the package. */
function tarEntry(dir, path, mtime) {
  const source = join(dir, path);
  const stat = lstatSync(source);
  const content = stat.isFile() ? readFileSync(source) : Buffer.alloc(0);
  const header = new Header({
    path: `./${path}`,
    type: 'File',
    mode: stat.mode & 0o777,
    size: content.length,
    mtime,
    uid: 0,
    gid: 0,
    uname: 'root',
    gname: 'root',
    ...(stat.isDirectory() && { type: 'Directory', path: path === '' ? './' : `./${path}/` }),
    ...(stat.isSymbolicLink() && { type: 'SymbolicLink', linkpath: readlinkSync(source), mode: 0o777 }),
  });
  header.encode();
  // dpkg refuses to install an archive with pax headers.
  if (header.needPax) throw new Error(`cannot pack ${path}: its name is too long or not ASCII; rename or remove it`);
  return [header.block, content, Buffer.alloc((TAR_BLOCK - (content.length % TAR_BLOCK)) % TAR_BLOCK)];
}
