import { isRecord } from '../../core/basics/json-record.ts';
import { integerFromText } from '../../core/settings/quantity.ts';
import { refuse } from '../report.ts';
import { InvalidValue, kind, plainSection, section, type ValuesOf } from '../settings/declaration.ts';
import { duration, flag, integer, oneLineSecret, oneOf, parseText, text } from '../settings/kinds.ts';
import {
  fullPath,
  locationOf,
  repositorySection,
  type Storage,
  storageTypesOf,
  subdirectoryTimeMs,
} from './backup-repository.ts';
import { cronExpression, timeZone } from './schedule-kinds.ts';

const size = kind({ types: ['integer', 'text'], unit: 'bytes' }, (value) => {
  const bytes = integerFromText(value, 'B');
  if (bytes === undefined || (bytes !== 0 && bytes < 2 ** 20))
    throw new InvalidValue('must be 0, or a size of at least 1MB, such as 512MB or 4GB');
  return bytes;
});

const stanza = kind({ types: ['text'] }, (value) => {
  const name = parseText(value);
  if (!/^\w[\w-]*$/.test(name) || name === 'global')
    throw new InvalidValue('must consist of letters, digits, _ and -, and must not be global');
  return name;
});

const subdirectory = kind({ types: ['text'] }, (value) => {
  const name = parseText(value);
  if (subdirectoryTimeMs(name) === undefined) throw new InvalidValue('must look like restored-20240116T120000Z');
  return name;
});

export interface DrillCheck {
  readonly database: string | undefined;
  readonly sql: string;
}

function parseCheck(item: unknown): DrillCheck {
  const { database, sql, ...others } = isRecord(item) ? item : { database: undefined, sql: item };
  if (typeof sql !== 'string' || sql.trim() === '' || Object.keys(others).length > 0)
    throw new InvalidValue('must be a list of SQL statements, or of maps with the keys database and sql');
  return { database: database === undefined ? undefined : parseText(database), sql: sql.trim() };
}

const checks = kind({ types: ['list', 'text'] }, (value) => (Array.isArray(value) ? value : [value]).map(parseCheck));

const SCHEDULE = plainSection({
  full: cronExpression({ key: 'full', default: '0 1 * * 0', description: 'When to take a full backup, or off.' }),
  diff: cronExpression({
    key: 'diff',
    default: '0 1 * * 1-6',
    description: 'When to take a differential backup, or off.',
  }),
  incr: cronExpression({ key: 'incr', default: 'off', description: 'When to take an incremental backup, or off.' }),
  drill: cronExpression({ key: 'drill', default: '0 4 * * 0', description: 'When to run a restore drill, or off.' }),
  verify: cronExpression({ key: 'verify', default: 'off', description: 'When to verify the repository, or off.' }),
  timeZone: timeZone({ key: 'time_zone', default: 'UTC', description: 'Time zone of the schedules.' }),
});

export const TIMEOUT_MS_MAX = 20 * 86_400_000;
export const DEFAULT_FULL_BACKUPS = 2;

const periods = (key: string, unit: string, max: number) =>
  integer({
    key,
    default: 0,
    min: 0,
    max,
    description: `Also keep the first full backup of each ${unit}, for this many ${unit}s after that ${unit}.`,
  });

const RETENTION = plainSection({
  full: integer({
    key: 'full',
    min: 1,
    max: 9_999,
    description: 'Number of full backups to keep. By default, two scheduled ones and any extra ones after the first.',
  }),
  days: integer({
    key: 'days',
    min: 1,
    max: 99_999,
    description: 'Keep what is needed to restore this many days back. It replaces full.',
  }),
  diff: integer({
    key: 'diff',
    min: 1,
    max: 9_999,
    description: 'Number of differential backups to keep. By default, they expire with their full backup.',
  }),
  weekly: periods('weekly', 'week', 520),
  monthly: periods('monthly', 'month', 360),
  yearly: periods('yearly', 'year', 100),
  daysAfterRestore: integer({
    key: 'days_after_restore',
    default: 7,
    min: 0,
    max: 9_999,
    description: 'Days for which the backups from before a restore or a rebuild are kept, whatever the other settings.',
  }),
});

const DRILL = plainSection({
  directory: fullPath({
    key: 'directory',
    fromEtcd: 'never',
    description: 'Where a drill creates its scratch directory. The default is in the state directory.',
  }),
  amcheck: flag({ key: 'amcheck', default: true, description: 'Run pg_amcheck, on PostgreSQL 14 and later.' }),
  checks: checks({
    key: 'sql',
    default: [],
    example: 'sql: [{database: shop, sql: SELECT count(*) > 0 FROM orders}]',
    description: 'Queries to run on the restored copy. The drill fails if one of them fails or returns false.',
  }),
});

const perRepository = (env: string) => ({
  passphrase: oneLineSecret({
    key: 'passphrase',
    env: `${env}_PASSPHRASE`,
    fromEtcd: 'never',
    description: 'Passphrase that encrypts the repository. It cannot be changed later.',
  }),
  passphraseFile: fullPath({ key: 'passphrase_file', description: 'File that holds the passphrase.' }),
  subdirectory: subdirectory({
    key: 'subdirectory',
    example: 'subdirectory: restored-20240116T120000Z',
    description:
      "Directory below a bucket's prefix that has the repository. A restore with `--repo-time` sets it in /config; do not set it in a file.",
  }),
  schedule: SCHEDULE({ key: 'schedule', default: {}, description: 'Cron expressions for automatic runs.' }),
  retention: RETENTION({ key: 'retention', default: {}, description: 'Which backups are kept, with their WAL.' }),
});

const SECOND = plainSection({
  repository: repositorySection('BACKUP_SECOND', 'Where the second repository is. Setting it turns it on.'),
  isEncrypted: flag({
    key: 'encrypt',
    description: 'Require a passphrase on every member. The default is true if the first repository is encrypted.',
  }),
  ...perRepository('BACKUP_SECOND'),
  drill: DRILL({ key: 'drill', description: "Restore drills. The default is the first repository's section." }),
  maxAgeMs: duration({
    key: 'max_age',
    min: 1,
    description: "Age of its newest backup above which `backup_too_old` fires. The default is the alerts' backup_age.",
  }),
});

const BACKUP = {
  repository: repositorySection('BACKUP', 'Where backups and WAL are stored. Setting it turns backups on.'),
  stanza: stanza({ key: 'stanza', description: 'Name of the pgBackRest stanza. The default is the scope.' }),
  isEncrypted: flag({
    key: 'encrypt',
    default: false,
    description: 'Require a passphrase on every member. A passphrase alone also turns encryption on.',
  }),
  isReadOnly: flag({
    key: 'read_only',
    default: false,
    description:
      'Use the repositories only to restore a copy of their cluster. Nothing is archived, backed up or expired.',
  }),
  ...perRepository('BACKUP'),
  drill: DRILL({ key: 'drill', default: {}, description: 'Restore drills.' }),
  prefersReplica: flag({
    key: 'prefer_replica',
    default: true,
    description: 'Run backups and drills on a healthy replica if there is one.',
  }),
  port: integer({
    key: 'port',
    default: 8432,
    min: 1,
    max: 65_535,
    description: "Port of the primary's pgBackRest server. It is open only while a replica takes a backup.",
  }),
  clonesReplicas: flag({
    key: 'clone_replicas',
    default: false,
    description: 'Create replicas from the repository, and use create_replica_methods only if that fails.',
  }),
  keepWalBytes: size({
    key: 'keep_unarchived_wal',
    default: '4GB',
    description:
      'How much unarchived WAL a replica keeps, so that it can archive it after a failover. It also limits what a promoted standby cluster holds.',
  }),
  queueMaxBytes: size({
    key: 'archive_queue_max',
    default: 0,
    description: 'Drop unarchived WAL beyond this size, instead of filling the disk of the primary. 0 never drops any.',
  }),
  backlogMaxBytes: size({
    key: 'backlog_max',
    default: '4GB',
    description:
      'Suspend one of two repositories once this much WAL waits only for it. With 0, only the free disk space limits it.',
  }),
  compression: oneOf(
    'zst',
    'lz4',
    'gz',
    'bz2',
    'none',
  )({ key: 'compression', default: 'zst', description: 'Compression of backups and WAL.' }),
  processes: integer({
    key: 'processes',
    default: 2,
    min: 1,
    max: 999,
    description: 'Number of processes that compress and transfer files.',
  }),
  timeoutMs: duration({
    key: 'timeout',
    min: 1,
    max: TIMEOUT_MS_MAX / 1000,
    description:
      'Time that a backup, a verification or a drill may take. By default, it fails after a day without progress. pgBackRest reports no progress while it verifies, so set this if that takes longer. A backup that copies no data for an hour fails in any case.',
  }),
  program: text({ key: 'program', default: 'pgbackrest', fromEtcd: 'never', description: 'The pgBackRest program.' }),
  second: SECOND({ key: 'second', default: {}, description: 'A second repository, which also receives all WAL.' }),
};

export const BACKUP_SETTINGS = section(BACKUP, {
  finish: (values, { path, report }): BackupSettings => {
    const [first, second] = [values, values.second].map(
      (each) =>
        `${locationOf({ repository: each.repository })} ${each.repository.s3.endpoint?.host} ${each.repository.s3.endpoint?.port}`,
    );
    if (hasRepository(values) && first === second)
      refuse(report, 'invalidValue', {
        path: [...path, 'second', 'repository'],
        reason: 'is the same as the first repository',
        remedy: 'choose storage that does not fail together with it',
      });
    // Removing a lost first repository must not turn backups off.
    const settings = hasRepository(values) || !hasRepository(values.second) ? values : secondOf(values);
    if (!values.isReadOnly) return settings;
    const none = BACKUP.second.decode(undefined, { path, report });
    return { ...values, repository: none.repository, second: none, readOnly: settings };
  },
})({ key: 'backup', default: {}, description: 'Physical backups with pgBackRest.' });

/** The fields outside `second` describe the first repository. */
export type BackupSettings = ValuesOf<typeof BACKUP> & {
  /** Set if they come from `second` instead. */
  readonly isFromSecond?: true;
  /** With `read_only`, only this has the repositories, so that nothing but a restore finds them. */
  readonly readOnly?: BackupSettings;
};

export const REPOSITORY_NAMES = ['first', 'second'] as const;
export type RepositoryName = (typeof REPOSITORY_NAMES)[number];

export function hasRepository({ repository }: { readonly repository: Storage }): boolean {
  return storageTypesOf(repository).length > 0;
}

export function isEncrypted(settings: BackupSettings): boolean {
  return settings.isEncrypted || settings.passphrase !== undefined || settings.passphraseFile !== undefined;
}

/** The settings as if the second repository were the only one. */
export function secondOf(first: BackupSettings): BackupSettings {
  const { drill = first.drill, isEncrypted: mustEncrypt = hasRepository(first) && isEncrypted(first) } = first.second;
  return {
    ...first,
    ...first.second,
    isEncrypted: mustEncrypt,
    drill: { ...drill, directory: drill.directory ?? first.drill.directory },
    isFromSecond: true,
  };
}

export function hasSecond(settings: BackupSettings): boolean {
  return settings.isFromSecond !== true && hasRepository(settings.second);
}

/** The settings of each configured repository. */
export function repositoriesOf(settings: BackupSettings): readonly (readonly [RepositoryName, BackupSettings])[] {
  if (!hasRepository(settings)) return [];
  return [['first', settings], ...(hasSecond(settings) ? [['second', secondOf(settings)] as const] : [])];
}

/** How much WAL is held where 0, which only turns off a replica's slot, would make a gap certain. */
export function heldWalBytes({ keepWalBytes }: Pick<BackupSettings, 'keepWalBytes'>): number {
  return keepWalBytes > 0 ? keepWalBytes : 4 * 2 ** 30;
}
