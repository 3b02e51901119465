// The cached, read-only parts of the lab's machines: a Debian system, an apt repository, and a layer with the servers installed.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runChecked } from '../../src/local/process/run.ts';

export const RELEASES = {
  12: { codename: 'bookworm', postgres: 15 },
  13: { codename: 'trixie', postgres: 17 },
} as const;
export type Debian = keyof typeof RELEASES;

export interface Image {
  /** A minimal Debian with systemd and sshd. */
  readonly base: string;
  /** An overlay layer on `base`, in which the servers are installed and their stock services are off. */
  readonly servers: string;
  readonly repository: string;
}

const CACHE = '/var/tmp/kornak-lab-images';
const BUILD_MS = 1_800_000;
const SERVERS = 'postgresql pgbackrest etcd-server etcd-client haproxy pgbouncer nftables procps ca-certificates';
/** The repository has these too, but no image installs them. */
const OPTIONAL = 'keepalived logrotate needrestart';

/** Writes the index of the apt repository in the working directory. */
export const INDEX_REPOSITORY =
  'apt-ftparchive packages . > Packages; rm -f Release; index=$(apt-ftparchive release .); echo "$index" > Release';

/** Uses the mirror from which this computer gets Debian. */
const FIND_MIRROR = `mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
[ -n "$mirror" ] || { echo 'apt knows no Debian mirror; run "apt-get update"' >&2; exit 1; }`;

const BUILD_BASE = `${FIND_MIRROR}
debootstrap --include=openssh-server,dbus,libpam-systemd,sudo,curl "$codename" result "$mirror" >&2
rm -f result/var/cache/apt/archives/*.deb result/var/lib/apt/lists/*_* result/etc/ssh/ssh_host_*`;

/** This computer's apt downloads what the base lacks, with all of its state in the working directory. */
const BUILD_REPOSITORY = `${FIND_MIRROR}
mkdir -p lists/partial archives/partial
echo "deb [signed-by=$base/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $codename main" > sources.list
cat > apt.conf <<END
Dir::Etc { SourceList "$PWD/sources.list"; SourceParts "-"; };
Dir::State "$PWD" { Status "$base/var/lib/dpkg/status"; };
Dir::Cache "$PWD";
APT { Sandbox::User "root"; Install-Recommends "false"; };
END
apt-get -qq -c apt.conf update
apt-get -qq -c apt.conf install --download-only --reinstall ${SERVERS} ${OPTIONAL}
for file in archives/*.deb; do mv "$file" "result/$(dpkg-deb --field "$file" Package).deb"; done
cd result; ${INDEX_REPOSITORY}`;

const BUILD_SERVERS = `mkdir root work
mount -t overlay -o "lowerdir=$base,upperdir=result,workdir=work,volatile" overlay root
mount -t proc proc root/proc
mount --bind -o ro "$repository" root/mnt
unshare --net env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive chroot root sh -ec '
  echo "deb [trusted=yes] file:/mnt ./" > /etc/apt/sources.list
  printf "#!/bin/sh\\nexit 101\\n" > /usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
  apt-get -qq update
  apt-get -qq install --no-install-recommends ${SERVERS}
  systemctl disable etcd haproxy pgbouncer
  sed -i s/^auto$/manual/ /etc/postgresql/*/main/start.conf
  rm /usr/sbin/policy-rc.d' >&2`;

/** The release that KORNAK_TEST_DEBIAN names, or 12. */
export function selectedDebian(): Debian {
  const value = process.env['KORNAK_TEST_DEBIAN'] ?? '12';
  if (value !== '12' && value !== '13') throw new Error(`KORNAK_TEST_DEBIAN must be 12 or 13, not "${value}"`);
  return value === '12' ? 12 : 13;
}

/** Builds the parts that the cache lacks, which takes minutes and needs the mirror. */
export async function imageOf(debian: Debian): Promise<Image> {
  const { codename } = RELEASES[debian];
  const base = await cached(`${codename}-base`, BUILD_BASE, { codename });
  const repository = await cached(`${codename}-repository`, BUILD_REPOSITORY, { codename, base });
  const servers = await cached(`${codename}-servers`, BUILD_SERVERS, { base, repository });
  return { base, repository, servers };
}

/** `script` fills ./result. It runs again only if it or its variables change. Its mounts and processes end with it. */
async function cached(name: string, script: string, env: Readonly<Record<string, string>>): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify([script, env]));
  const dir = join(CACHE, `${name}-${hash.digest('hex').slice(0, 8)}`);
  if (existsSync(dir)) return dir;
  await mkdir(CACHE, { recursive: true });
  const build = `[ ! -e "$0" ] || exit 0
    umask 022; rm -rf "$0.new"; mkdir -p "$0.new/result"; cd "$0.new"
    unshare --mount --pid --fork --mount-proc bash --norc -euc "$1"
    mv result "$0"; rm -rf "$0.new"`;
  await runChecked(['flock', `${dir}.lock`, 'bash', '--norc', '-euc', build, dir, script], {
    env,
    timeoutMs: BUILD_MS,
  });
  return dir;
}
