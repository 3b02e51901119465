// Seeds a new cluster from a cached data directory. A stand-in for initdb copies the result of an earlier run with the
// same PostgreSQL version and options, so the rest of the agent's bootstrap runs unchanged.
import { createHash } from 'node:crypto';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Enough `..` to reach the root from any directory of PostgreSQL programs. */
const TO_ROOT = '../'.repeat(16);

/**
 * Writes the stand-in into `dir` and returns the value for `postgresql.bin_name.initdb`.
 * Clusters seeded with the same scope share a system identifier.
 */
export async function installSeedingInitdb(dir: string, scope: string): Promise<string> {
  const path = join(dir, 'seed-initdb');
  await writeFile(path, script(createHash('sha256').update(scope).digest('hex')));
  await chmod(path, 0o755);
  return `${TO_ROOT}${path.slice(1)}`;
}

/** The agent runs it as BIN_DIR/../../PATH, so the start of $0 locates the real initdb. */
function script(salt: string): string {
  return `#!/bin/sh
set -eu
initdb="\${0%%/../*}/initdb"
key="${salt} $initdb $("$initdb" --version)"
for arg; do
  case $arg in
    --pgdata=*) data=\${arg#*=} ;;
    --pwfile=*) key="$key $(cat "\${arg#*=}")" ;;
    --waldir* | --sync-only) exec "$initdb" "$@" ;;
    *) key="$key $arg" ;;
  esac
done
cache="\${TMPDIR:-/tmp}/kornak-lab-seeds-v1-$(id -u)"
mkdir -p -m 700 "$cache" && [ -O "$cache" ] || exec "$initdb" "$@"
seed="$cache/$(printf %s "$key" | sha256sum | cut -c1-32)"
[ ! -d "$seed" ] || exec cp -a "$seed/." "$data"
"$initdb" --no-sync "$@"
# The rename fails if a concurrent run has filled the cache first.
{ cp -a "$data" "$seed.$$" && mv -T "$seed.$$" "$seed"; } 2>/dev/null || rm -rf "$seed.$$"
`;
}
