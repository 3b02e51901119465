import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FollowTarget, ServerSettings } from '../../core/model/job.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import { masked } from '../../core/settings/mask.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import type { RoleSettings } from '../../core/settings/role-settings.ts';
import { isRecoveryParameter } from '../../core/settings/recovery-parameters.ts';
import { type ServerParameter, serverParameters } from '../../core/settings/server-parameters.ts';
import { allEnded } from '../../system/all-ended.ts';
import { writeAccessFile } from './access-files.ts';
import { prepareBaseConf } from './base-conf.ts';
import { primaryConninfo, upstreamFromConninfo, withLoginOf } from '../sql/conninfo.ts';
import { directoryVersion } from '../data/data-directory.ts';
import { writeGenerated } from './generated-file.ts';
import { configDirOf, confNamesOf, confPathOf, pgpassFileOf, type PostgresOptions } from '../options.ts';
import { assertNoPendingRestore } from './pending-restore.ts';
import { writePgpass } from './pgpass.ts';
import { type ConfText, confText, recoveryLinesOf, settingIn, withoutSettings } from './postgresql-conf.ts';
import {
  namesRemoteArchive,
  primaryLines,
  recoveryLines,
  type RemoteRecovery,
  upstreamTexts,
  type UpstreamTexts,
} from './recovery-settings.ts';
import { type FileTarget, readIfPresent, writeFileIfChanged } from '../../system/write-file.ts';

/** keep: whom the server follows stays as the files have it. */
export type WantedRole =
  | { readonly kind: 'primary' }
  | { readonly kind: 'standby'; readonly follow: FollowTarget | undefined }
  | { readonly kind: 'keep' };

export interface Configuration {
  readonly settings: ServerSettings;
  readonly role: WantedRole;
  /** What a standby must not go below, from pg_control. */
  readonly minimums?: ReadonlyMap<string, number>;
  /** The data directory was just made: what is in it stands elsewhere too, or nobody wrote it. */
  readonly isNew?: true;
  /** A standby that gets what is set for primaries, so that it holds from the first commit on. */
  readonly isToBePromoted?: true;
}

export interface WrittenConfiguration {
  readonly confPath: string;
  /** `--name=value` for each parameter that nothing in a file or ALTER SYSTEM may override. */
  readonly commandLine: readonly string[];
  /** Where the server is told to put its sockets and statistics. */
  readonly directories: readonly string[];
  /** WAL is taken from the archive of a cluster that this one follows, or followed. */
  readonly hasRemoteArchive: boolean;
}

const SYNC_NAMES = 'synchronous_standby_names';
const FEEDBACK = 'hot_standby_feedback';

/**
 * The configuration files. One writing at a time: one that keeps the upstream, read just before another emptied it, would
 * bring a receiver back that was cut off.
 */
export class ConfigurationFiles {
  readonly #options: PostgresOptions;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /** Writes what differs of postgresql.conf, pg_hba.conf, pg_ident.conf and the pgpass file. */
  write(wanted: Configuration): Promise<WrittenConfiguration> {
    const written = this.#last.then(() => writeConfiguration(this.#options, wanted));
    this.#last = written.catch(() => {}); // Whoever asked for it is told.
    return written;
  }

  /**
   * Whom this very member streams from by the file; undefined: nobody. A line that we would write otherwise today, such as one
   * of another member whose directory was copied, says nothing.
   */
  async upstream(): Promise<FollowTarget | undefined> {
    const lines = recoveryLinesOf((await readIfPresent(confPathOf(this.#options))) ?? '');
    const written = settingIn(lines, 'primary_conninfo') ?? '';
    const upstream = upstreamFromConninfo(written);
    if (upstream === undefined) return undefined;
    const slot = settingIn(lines, 'primary_slot_name') ?? '';
    const target = {
      member: `${upstream.host}:${upstream.port}`,
      upstream,
      slot: slot === '' ? undefined : slot,
    };
    const majorVersion = (await directoryVersion(this.#options.dataDir)) ?? 0;
    const remote = { applicationName: `${this.#options.scope}/${this.#options.memberName}` };
    return [target, { ...target, remote }].find(
      (each) => primaryConninfo(this.#options, each, majorVersion) === written,
    );
  }
}

async function writeConfiguration(options: PostgresOptions, wanted: Configuration): Promise<WrittenConfiguration> {
  const { settings, role } = wanted;
  const confPath = confPathOf(options);
  if (wanted.isNew !== true) await assertNoPendingRestore(options);
  const [majorVersion = 0, target] = await allEnded([
    directoryVersion(options.dataDir),
    targetIn(options),
    prepareBaseConf(options),
  ]);
  const upstream = role.kind === 'keep' ? await upstreamIn(confPath) : followedIn(role)?.upstream;
  if (upstream !== undefined) await writePgpass(options, pgpassFileOf(options), upstream, options.replication);
  const followed = await upstreamTextsFor(role, options, { confPath, majorVersion });
  const ofRole = options.roleSettings?.(followed === undefined || wanted.isToBePromoted === true);
  const { parameters, recovery, isSyncOurs } = parametersOf(options, settings, majorVersion, ofRole?.parameters);
  const texts = [...parameters.values()].map((found) => withMinimum(found, wanted.minimums));
  const files = filesOf(options, parameters);
  const lines =
    followed === undefined
      ? primaryLines()
      : recoveryLines(options, recovery, followed, await remoteRecovery(options, wanted));
  const named = [...texts.map(({ name, text }) => [name, text] as const), ...files.parameters];
  // Side by side, for a promotion waits for it.
  await allEnded([
    writeConf(options, target(configDirOf(options), confNamesOf(options).conf), named, lines),
    writeAccessFiles(options, wanted, { ofRole, files, target }),
    stripAutoConf(target(options.dataDir, 'postgresql.auto.conf'), isSyncOurs),
  ]);
  return {
    confPath,
    commandLine: texts.filter((found) => found.onCommandLine).map(({ name, text }) => `--${name}=${text}`),
    directories: directoriesOf(parameters),
    hasRemoteArchive: namesRemoteArchive(lines),
  };
}

async function remoteRecovery(
  options: PostgresOptions,
  { settings, role, isNew }: Configuration,
): Promise<RemoteRecovery> {
  const goesOn = isNew !== true && options.isNostream !== true && followedIn(role) === undefined;
  const confPath = confPathOf(options);
  return { overrides: settings.recovery, before: goesOn ? recoveryLinesOf((await readIfPresent(confPath)) ?? '') : [] };
}

async function writeConf(
  options: PostgresOptions,
  target: FileTarget,
  parameters: ConfText['parameters'],
  lines: readonly string[],
): Promise<void> {
  const { base } = confNamesOf(options);
  const text = confText({ include: options.customConf ?? base, parameters, recoveryLines: lines });
  // Debian's psql finds the port there, whoever runs it.
  const isPublic = configDirOf(options) !== options.dataDir && masked(text) === text;
  await writeGenerated(options, isPublic ? { ...target, mode: 0o644 } : target, text);
}

async function writeAccessFiles(
  options: PostgresOptions,
  { settings, isNew }: Configuration,
  { ofRole, files, target }: { ofRole: RoleSettings | undefined; files: ReturnType<typeof filesOf>; target: TargetIn },
): Promise<void> {
  const dir = configDirOf(options);
  const keeps = isNew !== true || dir !== options.dataDir;
  const hba = { ...target(dir, 'pg_hba.conf'), keeps, lines: ofRole?.pgHba ?? options.pgHba ?? settings.pgHba };
  const ident = {
    ...target(dir, 'pg_ident.conf'),
    keeps,
    lines: ofRole?.pgIdent ?? options.pgIdent ?? settings.pgIdent,
  };
  if (files.isHbaOurs) await writeAccessFile(options, hba);
  if (files.isIdentOurs) await writeAccessFile(options, ident);
}

/** Those that must be there before a start. A name with @ is a socket without a file. */
export function directoriesOf(parameters: ReadonlyMap<string, ServerParameter>): readonly string[] {
  return ['unix_socket_directories', 'stats_temp_directory']
    .flatMap((name) => parameters.get(name)?.text.split(',') ?? [])
    .map((path) => path.trim().replace(/^"(.*)"$/, '$1'))
    .filter((path) => path !== '' && !path.startsWith('@'));
}

/** undefined: it is no standby. */
async function upstreamTextsFor(
  role: WantedRole,
  options: PostgresOptions,
  { confPath, majorVersion }: { readonly confPath: string; readonly majorVersion: number },
): Promise<UpstreamTexts | undefined> {
  if (role.kind === 'standby') return upstreamTexts(options, role.follow, majorVersion);
  const lines = role.kind === 'keep' ? recoveryLinesOf((await readIfPresent(confPath)) ?? '') : [];
  const conninfo = settingIn(lines, 'primary_conninfo');
  if (conninfo === undefined) return undefined;
  return { conninfo: withLoginOf(options, conninfo, majorVersion), slot: settingIn(lines, 'primary_slot_name') ?? '' };
}

function followedIn(role: WantedRole): FollowTarget | undefined {
  return role.kind === 'standby' ? role.follow : undefined;
}

/** Whom the server follows by the file: the password for that may have changed. */
async function upstreamIn(confPath: string): Promise<Upstream | undefined> {
  const conninfo = settingIn(recoveryLinesOf((await readIfPresent(confPath)) ?? ''), 'primary_conninfo');
  return conninfo === undefined ? undefined : upstreamFromConninfo(conninfo);
}

/** What the server gets of all that is configured. */
export function parametersOf(
  options: PostgresOptions,
  settings: ServerSettings,
  majorVersion: number,
  ofRole: SettingMap = {},
) {
  const fixed = {
    listenAddresses: options.listenAddresses,
    port: options.port,
    clusterName: options.scope,
    majorVersion,
    configDir: configDirOf(options),
  };
  const isOurs = settings.managesSync || settings.syncNames !== undefined;
  const found = serverParameters(
    { ...options.localParameters, ...ofRole },
    { parameters: settings.parameters, synchronousMode: isOurs ? 'on' : 'off' },
    fixed,
  );
  const parameters = new Map(found.parameters);
  const name = SYNC_NAMES;
  // Written even where it is nothing, so that no file that is included sets it.
  if (isOurs || !parameters.has(name))
    parameters.set(name, { name, text: settings.syncNames ?? '', from: 'fixed', onCommandLine: false });
  if (settings.hotStandbyFeedback === true)
    parameters.set(FEEDBACK, { name: FEEDBACK, text: 'on', from: 'fixed', onCommandLine: false });
  return { parameters, recovery: found.recovery, isSyncOurs: isOurs };
}

function withMinimum(parameter: ServerParameter, minimums: Configuration['minimums']): ServerParameter {
  const minimum = minimums?.get(parameter.name);
  return minimum === undefined || minimum <= Number(parameter.text)
    ? parameter
    : { ...parameter, text: String(minimum) };
}

/** Where the access rules live: our files, unless the user names others, which are then left alone. */
function filesOf(options: PostgresOptions, parameters: ReadonlyMap<string, ServerParameter>) {
  const ours = {
    hba_file: join(configDirOf(options), 'pg_hba.conf'),
    ident_file: join(configDirOf(options), 'pg_ident.conf'),
  };
  const isOurs = (name: keyof typeof ours): boolean => (parameters.get(name)?.text ?? ours[name]) === ours[name];
  const names = ['hba_file', 'ident_file'] as const;
  return {
    parameters: names.filter((name) => !parameters.has(name)).map((name) => [name, ours[name]] as const),
    isHbaOurs: isOurs('hba_file'),
    isIdentOurs: isOurs('ident_file'),
  };
}

type TargetIn = <Name extends string>(dir: string, name: Name) => FileTarget & { readonly name: Name };

async function targetIn(options: PostgresOptions): Promise<TargetIn> {
  // A data directory that its group may read has files that its group may read.
  const isGroupReadable = ((await stat(options.dataDir)).mode & 0o050) === 0o050;
  return (dir, name) => ({ name, path: join(dir, name), mode: isGroupReadable ? 0o640 : 0o600, owner: options.runAs });
}

/**
 * ALTER SYSTEM and `pg_basebackup -R` leave an upstream there that would go before ours. So would whom commits wait for: every
 * clone would inherit it, and none could be promoted.
 */
async function stripAutoConf(target: FileTarget, isSyncOurs: boolean): Promise<void> {
  const text = await readIfPresent(target.path);
  if (text === undefined) return;
  const isUnwanted = (name: string): boolean =>
    isRecoveryParameter(name) || (isSyncOurs && name.toLowerCase() === SYNC_NAMES);
  const stripped = withoutSettings(text, isUnwanted);
  if (stripped !== text) await writeFileIfChanged(target, stripped);
}
