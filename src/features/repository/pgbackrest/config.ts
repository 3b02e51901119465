// Renders the pgBackRest configuration. Pure.
import type { BackupSettings } from '../../../config/features/backup.ts';
import type { Options } from './storage.ts';

export interface ConfigInput {
  readonly settings: BackupSettings;
  readonly stanza: string;
  /** The directory for this configuration, and for pgBackRest's locks and spool. */
  readonly dir: string;
  /** The local server. Without it, pgBackRest can only read the repository. */
  readonly server?: {
    readonly dataDir: string;
    readonly user: string;
    readonly database: string;
    readonly port: number;
  };
}

/** pgBackRest's maximum count. */
export const RETENTION_MAX = 9_999_999;
const BANNER = '# Written by kornak: do not edit. Change kornak.backup with "kornakctl edit-config".';

export function stanzaOf(settings: BackupSettings, scope: string): string {
  const name = settings.stanza ?? scope.replaceAll(/[^\w-]|^-/g, '_');
  return name === 'global' ? 'global_' : name;
}

function ofRepository(options: Options): Options {
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [`repo1-${name}`, value]));
}

function section(name: string, options: Options): readonly string[] {
  const lines = Object.entries(options).flatMap(([key, value]) => (value === undefined ? [] : [`${key}=${value}`]));
  return lines.length === 0 ? [] : ['', `[${name}]`, ...lines];
}

/** The text of pgbackrest.conf. It has no secrets. */
export function configText({ settings, stanza, dir, server }: ConfigInput, storage: Options): string {
  const { queueMaxBytes } = settings;
  const global = {
    ...ofRepository(storage),
    'repo1-bundle': 'y',
    // pgBackRest knows nothing of kept backups, so an `expire` by hand must delete none. Kornak passes the retention as arguments.
    'repo1-retention-full': RETENTION_MAX,
    // Only Kornak knows whether a restore is reading the repository.
    'expire-auto': 'n',
    'compress-type': settings.compression,
    'process-max': settings.processes,
    'start-fast': 'y',
    // The workers of a killed backup can outlive it, and would overwrite the files of a backup that resumes it.
    resume: 'n',
    'archive-async': 'y',
    'archive-get-queue-max': '256MiB',
    'archive-push-queue-max': queueMaxBytes === 0 ? undefined : queueMaxBytes,
    'lock-path': `${dir}/lock`,
    'spool-path': `${dir}/spool`,
    'log-level-file': 'off',
    'log-timestamp': 'n',
  };
  const pg = {
    'pg1-path': server?.dataDir,
    'pg1-port': server?.port,
    'pg1-user': server?.user,
    'pg1-database': server?.database,
  };
  return `${[BANNER, ...section('global', global), ...section(stanza, pg)].join('\n')}\n`;
}

/** The text of the file with the secrets, which pgbackrest.conf does not have. */
export function secretsText(secrets: Options): string {
  return `${[BANNER, ...section('global', ofRepository(secrets))].join('\n')}\n`;
}
