// What the lab's Debian 12 machines need to become Debian 13 machines.
import { imageOf, INDEX_REPOSITORY, RELEASES } from '../machines/images.ts';
import { cached, downloadScript } from './cache.ts';

const BUILD = `${downloadScript(`postgresql-${RELEASES[13].postgres} keepalived logrotate tzdata-legacy`, '$base', '$servers/var/lib/dpkg/status')}
apt-get -qq -c apt.conf full-upgrade --download-only
for file in archives/*.deb; do mv "$file" "result/$(dpkg-deb --field "$file" Package).deb"; done
cd result
for file in *.deb; do dpkg-deb --raw-extract "$file" ../unpacked; dpkg-deb --nocheck -Znone --build ../unpacked "$file" >&2; rm -r ../unpacked; done
${INDEX_REPOSITORY}`;

/** Returns the directory of an apt repository. Its packages are uncompressed, so that each machine need not repeat that work. */
export async function nextReleaseRepository(): Promise<string> {
  const { base, servers } = await imageOf(12);
  const { codename } = RELEASES[13];
  return cached(`${codename}-upgrade`, BUILD, { codename, base, servers });
}
