// The settings of a server on a copy: what isolates it, and what it needs from the original.
import { randomUUID } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { confLine } from '../../postgres/access/conf/postgresql-conf.ts';
import { confNamesOf, confPathOf } from '../../postgres/access/base/options.ts';
import { lastLines } from '../../system/run-program.ts';
import { exists, removeFile, replaceFile } from '../../system/write-file.ts';
import {
  configuredParameter,
  configuredParameters,
  hasSucceeded,
  type Instance,
  postgresProgram,
  runAsPostgres,
  readAsPostgres,
} from './instance.ts';
import { withoutNewerParameters } from '../../postgres/access/conf/newer-parameters.ts';

export type Parameters = Readonly<Record<string, string>>;

const ASK_MS = 10_000;
/** For the origins that the WAL creates, and the slots of kept data. Each takes a few hundred bytes of memory. */
const SPARE_ORIGINS = 1_000;
const ORIGIN_BYTES = 16;

/** The libraries that run jobs, each with the setting that keeps it from starting any. */
export const SCHEDULERS: ReadonlyMap<string, readonly [setting: string, off: string]> = new Map([
  ['pg_cron', ['cron.max_running_jobs', '0']],
  ['timescaledb', ['timescaledb.max_background_workers', '0']],
  ['pg_partman_bgw', ['pg_partman_bgw.dbname', '']],
]);

/** These go on the command line, which overrides the restored postgresql.auto.conf without changing it. */
export function isolationSettings({ binaries: { majorVersion }, drill }: Instance): Parameters {
  return {
    // Files of the new timeline are marked for archiving, and are archived once the copy is the cluster's primary.
    archive_mode: 'on',
    archive_command: '',
    ...(majorVersion >= 15 ? { archive_library: '' } : { stats_temp_directory: 'pg_stat_tmp' }),
    // Reading ahead would fail on a damaged segment before the WAL that precedes it has been replayed.
    ...(majorVersion >= 15 && { recovery_prefetch: 'off' }),
    // Rewound replicas need the WAL from the last checkpoint before the target.
    ...(majorVersion >= 13 ? { wal_keep_size: '256MB' } : { wal_keep_segments: '16' }),
    ...(majorVersion >= 17 && { event_triggers: 'off', sync_replication_slots: 'off' }),
    restore_command: '',
    archive_cleanup_command: '',
    recovery_end_command: '',
    recovery_min_apply_delay: '0',
    primary_conninfo: '',
    primary_slot_name: '',
    synchronous_standby_names: '',
    max_logical_replication_workers: '0',
    // A hot standby must allow background workers, and an extension would start its jobs at the promotion.
    shared_preload_libraries: '',
    session_preload_libraries: '',
    ...Object.fromEntries(SCHEDULERS.values()),
    listen_addresses: '',
    unix_socket_permissions: '0700',
    ssl: 'off',
    cluster_name: 'kornak-restore',
    hot_standby: 'on',
    fsync: 'on',
    shared_buffers: '128MB',
    huge_pages: 'off',
    autovacuum: 'off',
    default_transaction_read_only: 'off',
    update_process_title: 'on',
    ...LOGGING,
    ...(drill && { cluster_name: 'kornak-scratch', archive_mode: 'off', fsync: 'off', max_wal_size: '256MB' }),
  };
}

/** The log is parsed, and the agent's passwords are set on this server. */
const LOGGING: Parameters = {
  logging_collector: 'off',
  log_destination: 'stderr',
  log_min_messages: 'warning',
  log_error_verbosity: 'default',
  log_line_prefix: '%m ',
  lc_messages: 'C',
  password_encryption: 'scram-sha-256',
  log_statement: 'none',
  log_min_duration_statement: '-1',
  log_min_error_statement: 'panic',
};

export function originLimitName({ binaries }: Instance): string {
  return binaries.majorVersion >= 18 ? 'max_active_replication_origins' : 'max_replication_slots';
}

/** Recovery needs room for every replication origin, and pg_control does not record that limit. */
export async function originLimits(local: Instance, dir: string): Promise<Parameters> {
  const stored = await stat(join(dir, 'pg_logical/replorigin_checkpoint')).catch(() => undefined);
  const known = Math.max(
    Math.ceil((stored?.size ?? 0) / ORIGIN_BYTES),
    Number(configuredParameter(local, originLimitName(local))) || 0,
  );
  return { max_replication_slots: String(SPARE_ORIGINS), [originLimitName(local)]: String(known + SPARE_ORIGINS) };
}

/** The member's settings for extensions, as a configuration file. They may be secret, so they stay off the command line. */
export function extensionSettings(local: Instance): string {
  return Object.keys(configuredParameters(local))
    .filter((name) => /^\w+\.\w+$/.test(name))
    .map((name) => `${confLine(name, configuredParameter(local, name))}\n`)
    .join('');
}

/** As PostgreSQL would read it from the member's files, or as it is configured if the member has none. */
export async function memberSetting(local: Instance, name: string): Promise<string> {
  const { dataDir } = local.member;
  const file = confPathOf({ ...local.member.config().postgresql, dataDir });
  return (await settingIn(local, dataDir, file, name)) || configuredParameter(local, name);
}

/** Empty if the files are missing, or include others that are not on this host. */
async function settingIn(local: Instance, dir: string, file: string, name: string): Promise<string> {
  const args = ['-C', name, '-D', dir, `--config_file=${file}`, `--data_directory=${dir}`];
  const result = await runAsPostgres(local, { program: postgresProgram(local, 'postgres'), args }, ASK_MS);
  return hasSucceeded(result) ? result.stdout.trim() : '';
}

/** Why the instance's programs would not start with the member's own files. PostgreSQL names the file and the line. */
export async function refusedSettings(local: Instance): Promise<string | undefined> {
  const { dataDir, member } = local;
  const file = confPathOf({ ...member.config().postgresql, dataDir });
  if (!(await exists(file)) || !(await exists(dataDir))) return undefined;
  const text = (await readAsPostgres(local, file)) ?? '';
  const adapted = withoutNewerParameters(text, local.binaries.majorVersion);
  if (adapted === text) return refusalOf(local, file);
  // Includes are relative to the file.
  const trial = `${file}.${randomUUID()}`;
  await replaceFile({ path: trial, mode: 0o600, owner: member.runAs }, adapted);
  try {
    return (await refusalOf(local, trial))?.replaceAll(trial, file);
  } finally {
    await removeFile(trial);
  }
}

async function refusalOf(local: Instance, file: string): Promise<string | undefined> {
  const args = ['-C', 'port', '-D', local.dataDir, `--config_file=${file}`];
  const result = await runAsPostgres(local, { program: postgresProgram(local, 'postgres'), args }, ASK_MS);
  return hasSucceeded(result) ? undefined : lastLines(result.stderr, 20).replaceAll(/^.*?[A-Z]+: {2}/gm, '');
}

export interface Libraries {
  readonly member: readonly string[];
  /** Those of the member, and those that the original preloaded at the time of the backup. */
  readonly all: readonly string[];
}

export async function librariesFor(local: Instance, dir: string): Promise<Libraries> {
  const name = 'shared_preload_libraries';
  const file = join(dir, confNamesOf(local.member.config().postgresql).conf);
  const texts = await Promise.all([memberSetting(local, name), settingIn(local, dir, file, name)]);
  const [member = [], original = []] = texts.map(librariesIn);
  return { member, all: [...new Set([...original, ...member])] };
}

export function librariesIn(setting: string): readonly string[] {
  return setting
    .split(',')
    .map((each) => each.trim().replaceAll(/^"?(\$libdir\/)?|"$/g, ''))
    .filter((each) => each !== '');
}

export function schedulersAmong(libraries: readonly string[]): readonly string[] {
  return [...SCHEDULERS.keys()].filter((name) => libraries.some((library) => basename(library, '.so') === name));
}
