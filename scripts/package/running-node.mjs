// Decides whether the Node.js that runs this script would also run on a bare Debian host.
import { spawnSync } from 'node:child_process';
import { judgeNode } from '../setup/node-version.mjs';

/** What libc6 and libstdc++6 provide. The loader must have its standard path, which it lacks in Nix and Homebrew. */
const SYSTEM_LIBRARY = /^(linux-vdso|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+)|\/lib(64)?\/ld-linux-[\w-]+)\.so\.\d+$/;
/** The package promises glibc 2.28. Debian 12 and Ubuntu 22.04 have this C++ library. */
const NEWEST_SYMBOLS = { 'GLIBC_2.': 28, 'GLIBCXX_3.4.': 30 };

/** These refuse a certificate for an IPv6 address (nodejs/node#64144). */
const REFUSES_IPV6 = /^(22\.23\.[0-3]$|24\.1[7-9]\.)/;

/** Only the tested releases with long-term support go into a package. */
export function isPackagedVersion(version) {
  return /^2[024]\./.test(version) && !REFUSES_IPV6.test(version) && judgeNode(version).fit;
}

export function runningNode() {
  const { stdout, status } = spawnSync('ldd', ['-v', process.execPath], {
    encoding: 'utf8',
    env: { PATH: process.env.PATH, LC_ALL: 'C' },
  });
  return { version: process.versions.node, cpu: process.arch, ldd: status === 0 ? stdout : '' };
}

/** Returns why this Node.js cannot go into a package for `wantedCpu`, or undefined if it can. */
export function packingObstacle({ version, cpu, ldd }, wantedCpu) {
  if (cpu !== wantedCpu) return `it is for ${cpu}`;
  if (!isPackagedVersion(version)) return `its version is ${version}`;
  // The libraries come first, and then the symbol versions that each file needs, beginning with the program.
  const [libraries, symbols] = ldd.split(/^\s*Version information:\n.*:$|^\t\S.*:$/m);
  if (symbols === undefined) return 'it is not built for Linux with glibc';
  const foreign = libraries.match(/(?<=^\t)\S+/gm).find((name) => !SYSTEM_LIBRARY.test(name));
  if (foreign !== undefined) return `it needs ${foreign}`;
  const tooNew = [...symbols.matchAll(/(GLIBC_2\.|GLIBCXX_3\.4\.)(\d+)/g)].find(
    ([, family, number]) => Number(number) > NEWEST_SYMBOLS[family],
  );
  return tooNew && `it needs ${tooNew[0]}`;
}
