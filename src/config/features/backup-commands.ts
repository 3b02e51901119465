// The commands through which PostgreSQL and the agent use the scripts that the backup feature writes. The scripts need neither the
// agent nor the feature host to be running.
import { commandQuote, shellQuote } from '../../system/shell-quote.ts';

export const BACKUP_SCRIPTS = { pgbackrest: 'pgbackrest', restoreWal: 'restore-wal', clone: 'clone' } as const;

/** The files in the backup feature's directory that tell restore_command and a promotion what to take from the repository. */
export const ARCHIVE_NOTES = {
  /** The agent writes it, and restore-skip.sh reads it. */
  skip: 'restore-wal.skip',
  /** The feature writes it whenever it has listed the archive, and the agent reads it. */
  timelines: 'archive-timelines.json',
  /** The agent's note of the running leader's timeline. */
  leader: 'restore-wal.leader',
  /** With the name of a history file appended, an empty file that marks its timeline as another server's. */
  foreign: 'foreign-v1',
} as const;

/** Setup keeps the cluster file under this name beside a member's file, and the backup feature copies it into the repository. */
export const APPLIED_FILE_NAME = 'applied-cluster.yml';

/** The backup feature's directory. */
export function backupDirOf(stateDir: string): string {
  return `${stateDir}/features/backup`;
}

/** An empty file that the agent leaves in a standby cluster, because backups may be turned on only after the promotion. */
export function standbyMarkerOf(stateDir: string): string {
  return `${stateDir}/was-standby-cluster`;
}

/** PostgreSQL treats the exit code of a missing command as fatal, so each command tests for its script first. */
export function archivingCommands(dir: string): Readonly<Record<'archive_command' | 'restore_command', string>> {
  const run = (name: string): string => {
    const script = commandQuote(`${dir}/${name}`);
    return `test -f ${script} && sh ${script}`;
  };
  return {
    archive_command: `${run(BACKUP_SCRIPTS.pgbackrest)} archive-push "%p"`,
    restore_command: `${run(BACKUP_SCRIPTS.restoreWal)} %f "%p"`,
  };
}

/** For both repositories. The second one's script is in a subdirectory. */
export function stopUploadsCommand(dir: string): string {
  const scripts = ['', '/*'].map((below) => `${shellQuote(dir)}${below}/${BACKUP_SCRIPTS.pgbackrest}`).join(' ');
  return `for script in ${scripts}; do [ ! -f "$script" ] || sh "$script" stop-archiver || exit; done`;
}

/** Leaves its process ID, and waits until the feature host has recorded the clone and written a script for the current backup. */
export function cloneCommand(dir: string): readonly string[] {
  const wait =
    'rm -f "$1"; for i in $(seq 200); do [ -f "$1" ] && exec sh "$1"; echo $$ 2>&- >"$1.pid"; sleep 0.1; done';
  return [
    'sh',
    '-c',
    `${wait}; echo "backups are not set up on this member" >&2; exit 1`,
    'sh',
    `${dir}/${BACKUP_SCRIPTS.clone}`,
  ];
}
