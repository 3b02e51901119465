// The shell scripts that PostgreSQL and the agent run. They work while the agent and the feature host are down. Pure.
import { BACKUP_SCRIPTS } from '../../../config/features/backup-commands.ts';
import { type BackupSettings, heldWalBytes } from '../../../config/features/backup.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { assignments, configArguments, configFiles, type Repository } from '../../repository/pgbackrest/repository.ts';

export type Place = Pick<Repository, 'program' | 'dir' | 'stanza' | 'env'>;

export const HEADER = '#!/bin/sh\n# Written by kornak: do not edit.';
/** Exists from a clone until the replica has reached the end of the archive. */
export const CLONED = 'restore-wal.cloned';
/** Exists if the last clone has restored its files. */
export const RESTORED = 'clone.restored';
/** Exists while the stanza may belong to the source of this former standby cluster. */
export const HOLD = 'archive-hold';
/** The second repository's files are in this subdirectory, and its etcd keys below this prefix. */
export const SECOND = 'second';
/** The scripts that exist only with two repositories. */
export const PAIR_SCRIPTS = { archive: 'archive-wal', restoreFirst: 'restore-wal.first' } as const;

/**
 * It applies both limits on unarchived WAL. Before 2.59, pgBackRest does not count the segments behind one that keeps failing.
 * A dropped history file stays in pg_wal, and is archived when the primary next looks for gaps.
 */
export function wrapperScript(
  place: Place,
  limits: Pick<BackupSettings, 'keepWalBytes' | 'queueMaxBytes'>,
  isPaired = false,
): string {
  const { dir, env, program } = place;
  const isHeld = [dir, ...(isPaired ? [`${dir}/${SECOND}`] : [])].map(
    (each) => `[ -f ${shellQuote(`${each}/${HOLD}`)} ]`,
  );
  const toBoth = isPaired ? `  exec sh ${shellQuote(`${dir}/${PAIR_SCRIPTS.archive}`)} "$file"\n` : '';
  return `${HEADER}
drop_beyond() {
  limit=$1 reason=$2
  set -- "\${file%/*}"/archive_status/${'?'.repeat(24)}.ready
  size=$(stat -c %s "\${file%/*}/$(basename "$1" .ready)" 2>/dev/null) || return
  [ $(($# * size)) -gt "$limit" ] || return
  echo "kornak: dropped WAL file \${file##*/}, because the unarchived WAL exceeds $reason" >&2
  exit 0
}

if [ "$1" = archive-push ]; then
  file=$2
  [ ${limits.queueMaxBytes} = 0 ] || drop_beyond ${limits.queueMaxBytes} archive_queue_max
  if ${isHeld.join(' && ')}; then
    drop_beyond ${heldWalBytes(limits)} keep_unarchived_wal
    drop_beyond $(($(stat -f -c '%a * %S' "$file"))) 'the free disk space'
    echo 'kornak: not archiving, because the stanza may belong to another cluster; run "kornakctl backup status"' >&2
    exit 1
  fi
${toBoth}fi

# Ends this repository's background uploads. One that hangs keeps its lock, and could later read a file that PostgreSQL has recycled.
if [ "$1" = stop-archiver ]; then
  for words in $(grep -lszxE 'archive-push:(async|local)' /proc/[0-9]*/cmdline); do
    pid=\${words#/proc/}
    grep -qszxF -- ${shellQuote(`--config=${configFiles(dir).config}`)} "$words" && kill -KILL "\${pid%/*}"
  done
  exec rm -rf ${shellQuote(`${dir}/spool/archive`)}/*/out
fi

# Runs pgBackRest with this member's configuration and stanza, and without PGBACKREST_ variables, which would override them.
exec env -i PATH="$PATH" ${[...assignments(env), program, ...configArguments(place)].map(shellQuote).join(' ')} "$@"
`;
}

/**
 * PostgreSQL runs restore_command several times during a promotion. The script waits 0.7 s at most, and after a failure it skips the
 * repository for some seconds, so a promotion waits only once. A slow download continues in pgBackRest's asynchronous process.
 */
export function restoreWalScript({ dir, stanza }: Place, dataDir: string): string {
  return `${HEADER}
# The restore_command of a replica. Exit code 1 makes PostgreSQL stream the file instead, or ask again later.
dir=${shellQuote(dir)}
file=$1 target=$2
get() {
  limit=$1
  shift
  timeout -s KILL "$limit" sh "$dir/${BACKUP_SCRIPTS.pgbackrest}" --log-level-console=off "$@" archive-get "$file" "$target"
}

# pg_rewind is calling. No failover waits for it.
if [ ! -f ${shellQuote(`${dataDir}/postmaster.pid`)} ]; then
  get 30 --no-archive-async && exit 0
  exit 1
fi

read -r now _ </proc/uptime
now=\${now%.*} failed=
[ -f "$dir/restore-wal.failed" ] && read -r failed <"$dir/restore-wal.failed"
if [ -n "$failed" ] && [ "$now" -ge "$failed" ] && [ "$now" -le $((failed + 5)) ]; then
  [ -f "$dir/spool/archive/${stanza}/in/$file" ] || exit 1
fi

# Prefetching pays off only while the replica is catching up.
patience=0.7 prefetch=
[ -f "$dir/${CLONED}" ] && patience=30
[ -f "$dir/restore-wal.idle" ] && prefetch=--no-archive-async
get "$patience" $prefetch
case $?:$file in
0:*.history) exit 0 ;;
1:*.history) ;;
0:*)
  rm -f "$dir/restore-wal.idle"
  exit 0
  ;;
1:*)
  touch "$dir/restore-wal.idle"
  rm -f "$dir/${CLONED}"
  ;;
*)
  echo "kornak: the backup repository did not deliver $file in time, or failed" >&2
  rm -f "$dir/restore-wal.idle" "$dir/${CLONED}"
  echo "$now" >"$dir/restore-wal.failed"
  ;;
esac
exit 1
`;
}

/** The backup to restore, or why the agent must use its next method. */
export type CloneSource = { readonly label: string; readonly walDir: string | undefined } | { readonly whyNot: string };

export function cloneScript(dir: string, source: CloneSource): string {
  if ('whyNot' in source) return `${HEADER}\necho ${shellQuote(source.whyNot)} >&2\nexit 1\n`;
  const link = source.walDir === undefined ? [] : [`--link-map=pg_wal=${source.walDir}`];
  const words = [
    `${dir}/${BACKUP_SCRIPTS.pgbackrest}`,
    '--io-timeout=20',
    'restore',
    `--set=${source.label}`,
    '--type=none',
    ...link,
  ];
  return `${HEADER}\nsh ${words.map(shellQuote).join(' ')} && touch ${[CLONED, RESTORED].map((name) => shellQuote(`${dir}/${name}`)).join(' ')}\n`;
}
