// A stand-in for apt.postgresql.org, with that repository's layout and one extension that Debian lacks.
import { join } from 'node:path';
import { runChecked } from '../../src/local/process/run.ts';
import type { ReleaseKey } from '../debian/signed-repository.ts';
import { RELEASES, selectedDebian } from './images.ts';
import type { MachineRoom } from './machines.ts';

const BUILD = String.raw`umask 022; mkdir "$0"; cd "$0"
extensions=stage/usr/share/postgresql/$major/extension indexes=dists/$suite/main/binary-$(dpkg --print-architecture)
mkdir -p stage/DEBIAN pool $extensions $indexes
echo "default_version = '1'" > $extensions/standin.control
echo 'CREATE VIEW standin AS SELECT 42; GRANT SELECT ON standin TO PUBLIC' > $extensions/standin--1.sql
printf '%s\n' "Package: postgresql-$major-standin" 'Version: 1-1.pgdg' 'Architecture: all' "Depends: postgresql-$major" \
  'Maintainer: The lab' 'Description: an extension' > stage/DEBIAN/control
dpkg-deb --root-owner-group --build stage pool
apt-ftparchive packages pool > $indexes/Packages
apt-ftparchive -o APT::FTPArchive::Release::Codename=$suite -o APT::FTPArchive::Release::Components=main release dists/$suite > Release
gpg --batch --clearsign < Release > dists/$suite/InRelease
gpg --export > key.gpg`;

/** Writes it to `SHARED`/pgdg, with the extension `standin`, and offers a postgresql-common that has `key` in place of the real one. */
export async function publishPostgresqlRepository(room: MachineRoom, key: ReleaseKey): Promise<void> {
  const dir = join(room.sharedDir, 'pgdg');
  const env = { ...key.env, major: String(room.postgresVersion), suite: `${RELEASES[selectedDebian()].codename}-pgdg` };
  await runChecked(['bash', '--norc', '-euc', BUILD, dir], { env });
  const path = 'usr/share/postgresql-common/pgdg/apt.postgresql.org.gpg';
  // The key is in either package, and one can depend on the exact version of the other.
  const edit = String.raw`[ ! -e ${path} ] || cp ${dir}/key.gpg ${path}
    sed -i 's/\(postgresql-client-common \)(=/\1(>=/' DEBIAN/control`;
  for (const name of ['postgresql-common', 'postgresql-client-common']) await room.publishNewer(name, { edit });
}
