// The shell scripts that PostgreSQL and the agent run. They work while the agent and the feature host are down.
// The .sh files repeat the file names below.
import { BACKUP_SCRIPTS } from '../../../config/features/backup-commands.ts';
import { type BackupSettings, heldWalBytes } from '../../../config/features/backup.ts';
import { shellFile } from '../../../system/shell-file.ts';
import { shellCommand, shellQuote } from '../../../system/shell-quote.ts';
import { assignments, configArguments, configFiles, type Repository } from '../../repository/pgbackrest/repository.ts';
import { PLACEHOLDER } from '../../../postgres/access/formats/history-file.ts';

export type Place = Pick<Repository, 'program' | 'dir' | 'stanza' | 'env'>;

const HEADER = '#!/bin/sh\n# Written by kornak: do not edit.';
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

/** Runs pgBackRest, and applies the limits on unarchived WAL. */
export function wrapperScript(
  place: Place,
  limits: Pick<BackupSettings, 'keepWalBytes' | 'queueMaxBytes'> & { readonly dropsWal?: boolean },
  isPaired = false,
): string {
  const { dir, env, program } = place;
  return shellFile('features/backup/member/pgbackrest.sh', {
    DIR: dir,
    STANZA: place.stanza,
    CONFIG: configFiles(dir).config,
    COMMAND: shellCommand(...assignments(env), program, ...configArguments(place)),
    REPOSITORIES: isPaired ? 2 : 1,
    QUEUE_MAX_BYTES: limits.queueMaxBytes,
    HELD_MAX_BYTES: heldWalBytes(limits),
    DROPS_WAL: String(limits.dropsWal === true),
  });
}

export function restoreWalScript({ dir, stanza }: Place, dataDir: string): string {
  return shellFile('features/backup/member/restore-wal.sh', {
    DIR: dir,
    STANZA: stanza,
    DATA_DIR: dataDir,
    PLACEHOLDER: PLACEHOLDER.trimEnd(),
  });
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
