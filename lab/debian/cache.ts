// Directories that are built from Debian's archive once, and kept between runs.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, mkdir, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runChecked } from '../../src/local/process/run.ts';

const CACHE = '/var/tmp/kornak-lab-images';
const BUILD_MS = 1_800_000;

/** Uses the mirror from which this computer gets Debian. */
export const FIND_MIRROR = `mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
[ -n "$mirror" ] || { echo 'apt knows no Debian mirror; run "apt-get update"' >&2; exit 1; }`;

/**
 * A script that downloads packages of the release `$codename` into ./archives, with the dependencies that dpkg's `status` file lacks.
 * It trusts the keys of the system at `root`, and keeps all of apt's state in the working directory.
 */
export function downloadScript(packages: string, root: string, status: string, architecture?: string): string {
  const foreign = architecture === undefined ? '' : ` Architecture "${architecture}";`;
  return `${FIND_MIRROR}
mkdir -p lists/partial archives/partial
echo "deb [signed-by=${root}/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $codename main" > sources.list
cat > apt.conf <<END
Dir::Etc { SourceList "$PWD/sources.list"; SourceParts "-"; };
Dir::State "$PWD" { Status "${status}"; };
Dir::Cache "$PWD";
APT { Sandbox::User "root"; Install-Recommends "false";${foreign} };
END
apt-get -qq -c apt.conf update
apt-get -qq -c apt.conf install --download-only --reinstall ${packages}`;
}

/** `script` fills ./result, which then becomes the directory `$0`. It runs again only if it or its variables change. Needs root. */
export async function cached(name: string, script: string, env: Readonly<Record<string, string>>): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify([script, env]));
  const dir = join(CACHE, `${name}-${hash.digest('hex').slice(0, 8)}`);
  await mkdir(CACHE, { recursive: true });
  // Any user can create it, and root runs what is in it.
  if ((await lstat(CACHE)).uid !== 0) throw new Error(`${CACHE} does not belong to root; delete it`);
  if (existsSync(dir)) return dir;
  const build = `[ ! -e "$0" ] || exit 0
    umask 022; rm -rf "$0.new"; mkdir -p "$0.new/result"; cd "$0.new"
    unshare --mount --pid --kill-child --mount-proc bash --norc -euc "$1" "$0"
    mv result "$0"; rm -rf "$0.new"`;
  await runChecked(['flock', `${dir}.lock`, 'bash', '--norc', '-euc', build, dir, script], {
    env,
    timeoutMs: BUILD_MS,
  });
  return dir;
}

/** Gives a cached directory a name that does not change with its script. */
export async function linkCached(dir: string, link: string): Promise<void> {
  await mkdir(dirname(link), { recursive: true });
  await rm(link, { force: true });
  await symlink(dir, link);
}
