// PostgreSQL from other Debian suites, unpacked but not installed. Needs root, patchelf and a Debian mirror.
import { cached, FIND_MIRROR, linkCached } from './cache.ts';

/**
 * Debian 13's PostgreSQL, as the target of upgrades from Debian 12's. Debian updates both together. conda-forge's builds
 * can be months behind, and pg_upgrade then fails.
 */
export const NEXT_POSTGRES = { major: 17, prefix: '/opt/kornak-test/debian-postgresql-17' };

/** PostgreSQL finds its other files relative to its programs, so Debian's directories keep their names. */
const UNPACK = `${FIND_MIRROR}
mkdir -p lists/partial archives/partial; : > status
for suite in $suites; do
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
done > sources.list
cat > apt.conf <<END
Dir::Etc { SourceList "$PWD/sources.list"; SourceParts "-"; };
Dir::State "$PWD" { Status "$PWD/status"; };
Dir::Cache "$PWD";
APT { Sandbox::User "root"; Install-Recommends "false"; };
END
apt-get -qq -c apt.conf update
libpq=$(apt-cache -c apt.conf show libpq5 | sed -n 's/^Version: //p' | sort -V | tail -1)
apt-get -qq -c apt.conf install --download-only postgresql-$major postgresql-client-$major "libpq5=$libpq"
for file in archives/{lib,zlib,postgresql-}*.deb; do dpkg-deb --extract "$file" root; done
mv root/usr/lib/*-linux-gnu result/lib
mv root/usr/lib/postgresql result/lib
mkdir result/share
mv root/usr/share/{postgresql,locale} result/share
ln -s lib/postgresql/$major/bin result/bin
for file in result/bin/*; do
  patchelf --set-interpreter "$0/lib/$(basename "$(patchelf --print-interpreter "$file")")" "$file"
  patchelf --force-rpath --set-rpath "$0/lib" "$file"
done`;

/** No Debian release has version 19 yet. */
export function installPostgresql19(): Promise<void> {
  return install(19, 'unstable experimental', '/opt/kornak-test/postgresql-19');
}

export function installNextPostgres(): Promise<void> {
  return install(NEXT_POSTGRES.major, 'trixie', NEXT_POSTGRES.prefix);
}

async function install(major: number, suites: string, link: string): Promise<void> {
  await linkCached(await cached(`postgresql-${major}`, UNPACK, { major: String(major), suites }), link);
}
