// PostgreSQL 19 from Debian's experimental suite, unpacked but not installed. No Debian release has it yet.
import { mkdir, rm, symlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { cached, FIND_MIRROR } from './cache.ts';

const LINK = '/opt/kornak-test/postgresql-19';

/** PostgreSQL finds its other files relative to its programs, so Debian's directories keep their names. */
const UNPACK = `${FIND_MIRROR}
mkdir -p lists/partial archives/partial; : > status
for suite in unstable experimental; do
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
apt-get -qq -c apt.conf install --download-only postgresql-19 postgresql-client-19 "libpq5=$libpq"
for file in archives/{lib,zlib,postgresql-}*.deb; do dpkg-deb --extract "$file" root; done
mv root/usr/lib/*-linux-gnu result/lib
mv root/usr/lib/postgresql result/lib
mkdir result/share
mv root/usr/share/{postgresql,locale} result/share
ln -s lib/postgresql/19/bin result/bin
for file in result/bin/*; do
  patchelf --set-interpreter "$0/lib/$(basename "$(patchelf --print-interpreter "$file")")" "$file"
  patchelf --force-rpath --set-rpath "$0/lib" "$file"
done`;

/** Puts it where the tests look for other versions. Needs root, patchelf and a Debian mirror. */
export async function installPostgresql19(): Promise<void> {
  const dir = await cached('postgresql-19', UNPACK, {});
  await mkdir(dirname(LINK), { recursive: true });
  await rm(LINK, { force: true });
  await symlink(dir, LINK);
}
