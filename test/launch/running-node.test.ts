// Which Node.js `npm run package` copies into the package.
import { expect, test } from 'vitest';

const { packingObstacle } = await import(new URL('../../scripts/package/running-node.mjs', import.meta.url).href);

const LDD = `\tlinux-vdso.so.1 (0x1)
\tlibstdc++.so.6 => /lib64/libstdc++.so.6 (0x2)
\tlibc.so.6 => /lib64/libc.so.6 (0x3)
\t/lib64/ld-linux-x86-64.so.2 (0x4)

\tVersion information:
\t/opt/node/bin/node:
\t\tlibstdc++.so.6 (GLIBCXX_3.4.21) => /lib64/libstdc++.so.6
\t\tlibc.so.6 (GLIBC_2.28) => /lib64/libc.so.6
\t/lib64/libstdc++.so.6:
\t\tlibc.so.6 (GLIBC_2.38) => /lib64/libc.so.6
`;
const OFFICIAL = { version: '24.11.0', cpu: 'x64', ldd: LDD };

test('an official build is packed, also on a system with newer libraries', () => {
  expect(packingObstacle(OFFICIAL, 'x64')).toBeUndefined();
});

test.each([
  ['libnode.so.115', { ldd: `\tlibnode.so.115 => /lib/libnode.so.115 (0x5)\n${LDD}` }],
  ['/nix/store', { ldd: LDD.replace('/lib64/ld-', '/nix/store/glibc/lib/ld-') }],
  ['GLIBC_2.38', { ldd: LDD.replace('2.28', '2.38') }],
  ['GLIBCXX_3.4.32', { ldd: LDD.replace('3.4.21', '3.4.32') }],
  ['glibc', { ldd: '' }],
  ['23.1.0', { version: '23.1.0' }],
  ['22.23.3', { version: '22.23.3' }],
  ['24.17.0', { version: '24.17.0' }],
  ['24.19.1', { version: '24.19.1' }],
  ['arm64', { cpu: 'arm64' }],
])('another is refused, naming %s', (reason, difference) => {
  expect(packingObstacle({ ...OFFICIAL, ...difference }, 'x64')).toContain(reason);
});
