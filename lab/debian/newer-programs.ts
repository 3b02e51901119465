// etcd, HAProxy, PgBouncer and pgBackRest from Debian 13 or 14, unpacked but not installed.
import { cached, downloadScript } from './cache.ts';

const CODENAMES = { 13: 'trixie', 14: 'forky' } as const;
export type NewerDebian = keyof typeof CODENAMES;

/** Where `.ci/install --release` links Debian 14's programs. */
export const NEWEST_PROGRAMS = '/opt/kornak-test/debian-14';

/** Each program is bound to its own release's loader and libraries. A wrapper script would change its name in the process table. */
const UNPACK = `: > status
${downloadScript('etcd-server etcd-client haproxy pgbouncer pgbackrest', '', '$PWD/status')}
for file in archives/*.deb; do dpkg-deb --extract "$file" root; done
mv root/usr/lib/*-linux-gnu result/lib
mkdir result/bin
cp root/usr/bin/{etcd,etcdctl,pgbackrest} root/usr/sbin/{haproxy,pgbouncer} result/bin
for file in result/bin/*; do
  patchelf --set-interpreter "$0/lib/$(basename "$(patchelf --print-interpreter "$file")")" "$file"
  patchelf --force-rpath --set-rpath "$0/lib" "$file"
done`;

/** A directory with `bin` and `lib`, which work only at this path. Building it needs root, patchelf and a Debian mirror. */
export function newerPrograms(debian: NewerDebian = 14): Promise<string> {
  const codename = CODENAMES[debian];
  return cached(`${codename}-programs`, UNPACK, { codename });
}
