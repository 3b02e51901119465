// Renders the pgBackRest configuration. Pure.
import { type BackupSettings, hasRepository } from '../../../config/features/backup.ts';
import type { Redacted } from '../../../core/model/redacted.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';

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

export interface Secrets {
  readonly passphrase?: Redacted<string> | undefined;
  readonly key?: Redacted<string> | undefined;
  readonly keySecret?: Redacted<string> | undefined;
}

type Options = Readonly<Record<string, string | number | undefined>>;

const BANNER = '# Written by kornak: do not edit. Change kornak.backup with "kornakctl edit-config".';
const SHARED_PLACES = "/config or the member's file";

export function stanzaOf(settings: BackupSettings, scope: string): string {
  const name = settings.stanza ?? scope.replaceAll(/[^\w-]|^-/g, '_');
  return name === 'global' ? 'global_' : name;
}

/** The repository as users read it. */
export function locationOf({ repository: { path, s3 } }: BackupSettings): string {
  return path ?? `s3://${s3.bucket ?? ''}${prefixOf(s3.prefix).replace(/\/$/, '')}`;
}

function prefixOf(prefix: string): string {
  return `/${prefix.split('/').filter(Boolean).join('/')}`;
}

function required<Value>(value: Value | undefined, setting: string, places = SHARED_PLACES): Value {
  if (value === undefined) throw new KornakError(BACKUP_ERRORS.settingMissing({ setting, places }));
  return value;
}

function storageOptions({ repository: { path, s3 } }: BackupSettings): Options {
  if (path !== undefined) return { 'repo1-path': path };
  const { host, port } = required(s3.endpoint, 'repository.s3.endpoint');
  return {
    'repo1-type': 's3',
    'repo1-path': prefixOf(s3.prefix),
    'repo1-s3-bucket': required(s3.bucket, 'repository.s3.bucket'),
    'repo1-s3-endpoint': host,
    'repo1-storage-port': port,
    'repo1-s3-region': s3.region,
    'repo1-s3-uri-style': s3.uriStyle ?? (host.endsWith('.amazonaws.com') ? 'host' : 'path'),
    'repo1-s3-key-type': s3.keyType,
    'repo1-storage-ca-file': s3.caFile,
    'repo1-storage-verify-tls': s3.verifiesTls ? undefined : 'n',
  };
}

function isEncrypted(settings: BackupSettings): boolean {
  return settings.isEncrypted || settings.passphrase !== undefined || settings.passphraseFile !== undefined;
}

function section(name: string, options: Options): readonly string[] {
  const lines = Object.entries(options).flatMap(([key, value]) => (value === undefined ? [] : [`${key}=${value}`]));
  return lines.length === 0 ? [] : ['', `[${name}]`, ...lines];
}

/** The text of pgbackrest.conf. It has no secrets. Throws if a required setting is missing. */
export function configText({ settings, stanza, dir, server }: ConfigInput): string {
  if (!hasRepository(settings)) throw new KornakError(BACKUP_ERRORS.notConfigured());
  const { retention, queueMaxBytes } = settings;
  const global = {
    ...storageOptions(settings),
    'repo1-cipher-type': isEncrypted(settings) ? 'aes-256-cbc' : undefined,
    'repo1-bundle': 'y',
    'repo1-retention-full-type': retention.days === undefined ? 'count' : 'time',
    'repo1-retention-full': retention.days ?? retention.full,
    'repo1-retention-diff': retention.diff,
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

/** The text of the file with the secrets, which pgbackrest.conf does not have. Throws if one is missing. */
export function secretsText(settings: BackupSettings, secrets: Secrets): string {
  const { path, s3 } = settings.repository;
  const hasKeys = path === undefined && s3.keyType === 'shared';
  const reveal = (secret: Redacted<string> | undefined, setting: string, variable: string): string =>
    required(secret, setting, `the member's file or KORNAK_BACKUP_${variable}, or set ${setting}_file`).reveal();
  const global = {
    'repo1-cipher-pass': isEncrypted(settings) ? reveal(secrets.passphrase, 'passphrase', 'PASSPHRASE') : undefined,
    'repo1-s3-key': hasKeys ? reveal(secrets.key, 'repository.s3.key', 'S3_KEY') : undefined,
    'repo1-s3-key-secret': hasKeys ? reveal(secrets.keySecret, 'repository.s3.key_secret', 'S3_KEY_SECRET') : undefined,
  };
  return `${[BANNER, ...section('global', global)].join('\n')}\n`;
}
