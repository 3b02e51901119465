// What `kornak.backup` adds to the options of the PostgreSQL adapter. It is part of the agent, so that a new member has archive_mode
// from its first start.
import { existsSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import {
  ARCHIVE_NOTES,
  archivingCommands,
  stopUploadsCommand,
  BACKUP_SCRIPTS,
  backupDirOf,
  cloneCommand,
} from '../../config/features/backup-commands.ts';
import { hasRepository } from '../../config/features/backup.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { InEffect } from '../../config/effective-values.ts';
import type { PostgresOptions } from '../../postgres/access/base/options.ts';

export function withBackups(options: PostgresOptions, { document, shared }: InEffect): PostgresOptions {
  const dir = backupDirOf(options.stateDir);
  const decoded = featureSettingsOf({ local: document.map, shared }, 'backup');
  // Invalid settings must not stop the archiving that was set up before.
  const settings = 'settings' in decoded ? decoded.settings : undefined;
  if (settings !== undefined && !hasRepository(settings)) return { ...options, archiving: undefined };
  // Without pgBackRest, archive_mode would only fill the disk.
  const canArchive = (): boolean =>
    existsSync(`${dir}/${BACKUP_SCRIPTS.pgbackrest}`) || (settings !== undefined && isInstalled(settings.program));
  const method = {
    name: 'kornak.backup',
    words: cloneCommand(dir),
    extras: [],
    withParams: false,
    needsNoLeader: false,
  };
  const { replicaMethods = ['basebackup'] } = options;
  return {
    ...options,
    archiving: () => (canArchive() ? archivingCommands(dir) : undefined),
    stopUploadsCommand: stopUploadsCommand(dir),
    archiveFiles: {
      script: `${dir}/${BACKUP_SCRIPTS.restoreWal}`,
      skip: `${dir}/${ARCHIVE_NOTES.skip}`,
      leader: `${dir}/${ARCHIVE_NOTES.leader}`,
      foreign: `${dir}/${ARCHIVE_NOTES.foreign}`,
      timelines: `${dir}/${ARCHIVE_NOTES.timelines}`,
    },
    replicaMethods: settings?.clonesReplicas === true ? [method, ...replicaMethods] : replicaMethods,
  };
}

function isInstalled(program: string): boolean {
  const dirs = program.includes('/') ? ['/'] : (process.env['PATH'] ?? '/usr/bin:/bin').split(delimiter);
  return dirs.some((dir) => existsSync(resolve(dir, program)));
}
