import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FollowTarget, ServerSettings } from '../../../core/model/job.ts';
import { masked } from '../../../core/settings/mask.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import type { RoleSettings } from '../../../core/settings/role-settings.ts';
import { isRecoveryParameter } from '../../../core/settings/recovery-parameters.ts';
import { type ServerParameter, serverParameters } from '../../../core/settings/server-parameters.ts';
import { upstreamText } from '../../../core/topology/upstream.ts';
import { allEnded } from '../../../system/all-ended.ts';
import { type AccessFile, writeAccessFile } from './access-files.ts';
import { withArchiving, withBacklog } from './archiving.ts';
import { prepareBaseConf } from './base-conf.ts';
import { primaryConninfo, upstreamFromConninfo, withLoginOf } from '../sql/conninfo.ts';
import { directoryVersion } from '../data/data-directory.ts';
import { writeGenerated } from './generated-file.ts';
import { configDirOf, confNamesOf, confPathOf, pgpassFileOf, type PostgresOptions } from '../base/options.ts';
import { checkTargetsBeforeWrite } from './pending-restore.ts';
import { writePgpass } from './pgpass.ts';
import {
  type ConfText,
  confText,
  type OwnParameters,
  recoveryLinesOf,
  settingIn,
  withoutSettings,
} from './postgresql-conf.ts';
import {
  namesRemoteArchive,
  primaryLines,
  recoveryLines,
  type RemoteRecovery,
  upstreamTexts,
  type UpstreamTexts,
} from './recovery-settings.ts';
import { type FileTarget, readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';
import { STANDBY_SLOTS, standbySlotsParameters } from './standby-slots.ts';
import { type ManagedFiles, managedFiles } from './managed-files.ts';
import { CLOSED_PARAMETERS, NO_WORKERS_ARGUMENTS, rejectingLines } from './closed-primary.ts';
import { type FileReads, SharedReads } from './file-reads.ts';

/** `keep` leaves the upstream as it is in the files. */
export type WantedRole =
  | { readonly kind: 'primary' }
  | { readonly kind: 'standby'; readonly follow: FollowTarget | undefined }
  | { readonly kind: 'keep' };

export interface Configuration {
  readonly settings: ServerSettings;
  readonly role: WantedRole;
  /** Lower bounds for a standby's parameters, from pg_control. */
  readonly minimums?: ReadonlyMap<string, number>;
  /** The data directory was just created, so it has no hand-written files that exist only here. */
  readonly isNew?: true;
  /** Gives a standby the primary's settings, so that they apply from the first commit after promotion. */
  readonly isToBePromoted?: true;
}

export interface WrittenConfiguration {
  readonly confPath: string;
  /** `--name=value` for each parameter that nothing in a file or ALTER SYSTEM may override. */
  readonly commandLine: readonly string[];
  /** The configured directories for sockets and temporary statistics. */
  readonly directories: readonly string[];
  /** WAL is restored from the archive of a remote cluster that this one follows or used to follow. */
  readonly hasRemoteArchive: boolean;
  /** Values set by ALTER SYSTEM had overridden the agent's, and were removed. */
  readonly wasOverridden: boolean;
  /** One message for each configured setting that this server cannot use. */
  readonly unused: readonly string[];
  /** Set if the files close the server to applications. */
  readonly rejectedRoles?: RejectedRoles;
}

type RejectedRoles = readonly string[] | undefined;

const SYNC_NAMES = 'synchronous_standby_names';
const CLOSURE_RETRY_MS = 5_000;
const FEEDBACK = 'hot_standby_feedback';

/**
 * Writes the configuration files, one write at a time. Otherwise a write that keeps the upstream could read it just
 * before another write clears it, and restart a WAL receiver that was stopped.
 */
export class ConfigurationFiles {
  readonly #options: PostgresOptions;
  readonly #inTurn = pLimit(1);
  /** The last write, once it has finished. */
  #written: { readonly wanted: Configuration; readonly result: WrittenConfiguration; isLoaded: boolean } | undefined;
  #writes = 0;
  #reads: SharedReads | undefined;
  #syncPeriod: number | undefined = 0;
  readonly #rolesToReject: () => RejectedRoles;
  readonly #isElected: () => boolean;
  #settings: ServerSettings | undefined;
  /** From the last write that the server was signalled to read. */
  #rejectedRoles: RejectedRoles;
  #closureDueMs = 0;
  readonly #reportedUnused = new Set<string>();

  /**
   * While `rolesToReject` returns a list, a primary rejects those roles, and is read-only by default for the others. It starts without
   * subscriptions and schedulers, and so does a standby that `isElected`.
   */
  constructor(
    options: PostgresOptions,
    rolesToReject: () => RejectedRoles = () => undefined,
    isElected = (): boolean => false,
  ) {
    this.#isElected = isElected;
    this.#options = options;
    this.#rolesToReject = rolesToReject;
  }

  get isClosed(): boolean {
    return this.#rejectedRoles !== undefined;
  }

  /** Rewrites a running primary's files in the background, if the roles to reject have changed. */
  updateClosure(reload: () => void): void {
    const { clock, note } = this.#options;
    if (this.#settings === undefined || isDeepStrictEqual(this.#rejectedRoles, this.#rolesToReject())) return;
    if (clock.bootMs() < this.#closureDueMs) return;
    this.#closureDueMs = Infinity;
    this.write({ settings: this.#settings, role: { kind: 'primary' } })
      .then((written) => {
        reload();
        this.#closureDueMs = 0;
        return this.noteSignalled(written);
      })
      .catch((error: unknown) => {
        this.#closureDueMs = clock.bootMs() + CLOSURE_RETRY_MS;
        note?.(`could not close or open the primary for applications: ${reasonOf(error)}`, 'ERROR');
      });
  }

  /** Updates postgresql.conf, pg_hba.conf, pg_ident.conf, pg_hosts.conf and the pgpass file where they differ. */
  write(wanted: Configuration): Promise<WrittenConfiguration> {
    this.#written = undefined;
    this.#settings = wanted.settings;
    this.#writes += 1;
    if (!namesStandbys(wanted)) this.#syncPeriod = undefined;
    const writes = this.#writes;
    return this.#inTurn(async () => {
      const reads = new SharedReads(this.#reads);
      this.#reads = reads;
      const closure = { toReject: this.#rolesToReject(), isElected: this.#isElected() };
      const result = await writeConfiguration(this.#options, wanted, closure, reads);
      reads.forget();
      this.#reportOnce(result.unused);
      if (result.wasOverridden) this.#syncPeriod = undefined;
      if (writes === this.#writes) this.#written = { wanted, result, isLoaded: false };
      return result;
    });
  }

  #reportOnce(unused: readonly string[]): void {
    for (const text of unused.filter((each) => !this.#reportedUnused.has(each))) {
      this.#reportedUnused.add(text);
      this.#options.note?.(text, 'WARNING');
    }
  }

  /**
   * Identifies a period in which the files had no empty synchronous_standby_names. It is undefined from before an empty value is
   * written until the server has been signalled to read a non-empty one. The checkpointer may have read a value that SHOW never reported.
   */
  get syncPeriod(): number | undefined {
    return this.#syncPeriod;
  }

  /** Records that the postmaster was signalled or started after this write. */
  noteSignalled(result: WrittenConfiguration): void {
    this.#rejectedRoles = result.rejectedRoles;
    if (this.#written?.result === result && namesStandbys(this.#written.wanted)) this.#syncPeriod ??= this.#writes;
  }

  /** Records that the postmaster has passed this write on to all of its children. */
  noteLoaded(result: WrittenConfiguration): void {
    if (this.#written?.result === result) this.#written.isLoaded = true;
    this.noteSignalled(result);
  }

  /** The last write, if the server has loaded it and a promotion with these settings would write the same. */
  loadedForPromotion(settings: ServerSettings): WrittenConfiguration | undefined {
    const { wanted, result, isLoaded = false } = this.#written ?? {};
    const { roleSettings } = this.#options;
    const isSame =
      isDeepStrictEqual(wanted, { settings, role: { kind: 'standby', follow: undefined } }) &&
      isDeepStrictEqual(roleSettings?.(true), roleSettings?.(false));
    return isLoaded && isSame && this.#rolesToReject() === undefined ? result : undefined;
  }

  /**
   * The upstream in this member's configuration file, if any. A primary_conninfo that differs from what the agent would
   * write now, such as one copied from another member, is ignored.
   */
  async upstream(remoteName?: string): Promise<FollowTarget | undefined> {
    const lines = recoveryLinesOf((await readIfPresent(confPathOf(this.#options))) ?? '');
    const written = settingIn(lines, 'primary_conninfo') ?? '';
    const upstream = upstreamFromConninfo(written);
    if (upstream === undefined) return undefined;
    const slot = settingIn(lines, 'primary_slot_name') ?? '';
    const target = {
      member: upstreamText(upstream),
      upstream,
      slot: slot === '' ? undefined : slot,
    };
    const majorVersion = (await directoryVersion(this.#options.dataDir)) ?? 0;
    const names = [`${this.#options.scope}/${this.#options.memberName}`, remoteName ?? []].flat();
    const asRemote = names.map((applicationName) => ({ ...target, remote: { applicationName } }));
    return [target, ...asRemote].find((each) => primaryConninfo(this.#options, each, majorVersion) === written);
  }
}

function namesStandbys({ settings }: Configuration): boolean {
  return (settings.syncNames ?? '') !== '';
}

async function writeConfiguration(
  options: PostgresOptions,
  wanted: Configuration,
  { toReject, isElected }: { readonly toReject: RejectedRoles; readonly isElected: boolean },
  reads: SharedReads,
): Promise<WrittenConfiguration> {
  const { settings, role } = wanted;
  const confPath = confPathOf(options);
  const [majorVersion = 0, target] = await allEnded([
    directoryVersion(options.dataDir),
    targetIn(options),
    wanted.isNew === true ? Promise.resolve() : checkTargetsBeforeWrite(options, reads),
  ]);
  await prepareBaseConf(options, reads);
  const before = recoveryLinesOf((await reads.text(confPath)) ?? '');
  const followed = upstreamTextsFor(role, options, before, majorVersion);
  const isPrimary = followed === undefined || wanted.isToBePromoted === true;
  const { roleSettings, rejectedRoles } = settingsForRole(options, wanted, isPrimary, toReject);
  const { parameters, recovery, isSyncOurs } = parametersOf(options, settings, majorVersion, roleSettings?.parameters);
  const texts = [...parameters.values()].map((found) => withMinimum(found, wanted.minimums));
  const files = managedFiles(options, roleSettings, parameters, majorVersion);
  const lines =
    followed === undefined
      ? primaryLines()
      : recoveryLines(options, recovery, followed, remoteRecovery(options, wanted, before));
  const managed = [...texts.map(({ name, text }) => [name, text] as const), ...files.parameters];
  const named = await withBacklog(options, await withArchiving(options, managed, recovery, reads), reads);
  const slots = await standbySlotsParameters(options.dataDir, settings, majorVersion);
  const reserved = [...(isSyncOurs ? [SYNC_NAMES] : []), ...(slots.overrides ? [STANDBY_SLOTS] : [])];
  // In parallel, because a promotion waits for these writes.
  const [wasOverridden] = await allEnded([
    stripAutoConf(target(options.dataDir, 'postgresql.auto.conf'), reserved, reads),
    writeConf(
      options,
      target(configDirOf(options), confNamesOf(options).conf),
      {
        ...ownParameters(settings, slots, files),
        parameters: withClosure(named, rejectedRoles),
        recoveryLines: lines,
      },
      reads,
    ),
    writeAccessFiles(options, wanted, { roleSettings, files, target, rejectedRoles }, reads),
    writeUpstreamPassword(options, role, before),
  ]);
  return {
    confPath,
    commandLine: commandLineOf(texts, isElected && !isPrimary ? toReject : rejectedRoles),
    directories: directoriesOf(parameters),
    hasRemoteArchive: namesRemoteArchive(lines),
    wasOverridden,
    unused: [...files.unused, ...unusedSlotsSetting(settings, slots)],
    rejectedRoles,
  };
}

/** A standby is never closed, because libpq tries no further host after a rejected login. */
function settingsForRole(
  options: PostgresOptions,
  { isNew }: Configuration,
  isPrimary: boolean,
  toReject: RejectedRoles,
) {
  return { roleSettings: options.roleSettings?.(isPrimary), rejectedRoles: isPrimary && !isNew ? toReject : undefined };
}

function commandLineOf(parameters: readonly ServerParameter[], rejectedRoles: RejectedRoles): readonly string[] {
  const fixed = parameters.filter((found) => found.onCommandLine).map(({ name, text }) => `--${name}=${text}`);
  return rejectedRoles === undefined ? fixed : [...fixed, ...NO_WORKERS_ARGUMENTS];
}

function withClosure(parameters: ConfText['parameters'], rejectedRoles: RejectedRoles): ConfText['parameters'] {
  return rejectedRoles === undefined
    ? parameters
    : [...parameters.filter(([name]) => !(name in CLOSED_PARAMETERS)), ...Object.entries(CLOSED_PARAMETERS)];
}

function ownParameters({ exitsAfterCrash }: ServerSettings, ...others: readonly OwnParameters[]): OwnParameters {
  const ofCrash = exitsAfterCrash === true ? [['restart_after_crash', 'off'] as const] : [];
  return {
    defaults: [...ofCrash, ...others.flatMap(({ defaults = [] }) => defaults)],
    overrides: others.flatMap(({ overrides = [] }) => overrides),
  };
}

function unusedSlotsSetting({ standbySlots }: ServerSettings, written: OwnParameters): readonly string[] {
  const isUnused = standbySlots === 'override' && written.overrides === undefined;
  return isUnused ? ['manage_synchronized_standby_slots has no effect: it needs PostgreSQL 17 or later'] : [];
}

function remoteRecovery(
  options: PostgresOptions,
  { settings, role, isNew }: Configuration,
  before: readonly string[],
): RemoteRecovery {
  const keepsRemoteArchive = isNew !== true && options.isNostream !== true && followedIn(role) === undefined;
  return { overrides: settings.recovery, before: keepsRemoteArchive ? before : [] };
}

async function writeConf(
  options: PostgresOptions,
  target: FileTarget,
  contents: Omit<ConfText, 'include'>,
  reads: FileReads,
): Promise<void> {
  const { base } = confNamesOf(options);
  const text = confText({ include: options.customConf ?? base, ...contents });
  // Debian's psql wrapper reads the port from this file, for any user.
  const isPublic = configDirOf(options) !== options.dataDir && masked(text) === text;
  await writeGenerated(options, isPublic ? { ...target, mode: 0o644 } : target, text, reads);
}

async function writeAccessFiles(
  options: PostgresOptions,
  { settings, isNew, role }: Configuration,
  {
    roleSettings,
    files,
    target,
    rejectedRoles,
  }: {
    roleSettings: RoleSettings | undefined;
    files: ManagedFiles;
    target: TargetIn;
    rejectedRoles: RejectedRoles;
  },
  reads: FileReads,
): Promise<void> {
  const dir = configDirOf(options);
  const keeps = isNew !== true || dir !== options.dataDir;
  const isNewCluster = isNew === true && role.kind === 'primary';
  const linesOf = (key: 'pgHba' | 'pgIdent'): Pick<AccessFile, 'lines' | 'linesWithoutKey'> => ({
    lines: roleSettings?.[key] ?? options[key] ?? settings[key],
    linesWithoutKey: roleSettings?.[key] ?? settings[key],
  });
  const contents = {
    'pg_hba.conf': linesOf('pgHba'),
    'pg_ident.conf': linesOf('pgIdent'),
    'pg_hosts.conf': { lines: files.hostsLines, linesWithoutKey: undefined },
  };
  for (const name of files.names) {
    const file = { ...target(dir, name), ...contents[name], keeps, reads, isNewCluster };
    await writeAccessFile(options, file, name === 'pg_hba.conf' ? rejectingLines(options, rejectedRoles) : undefined);
  }
}

/** Directories that must exist before a start. A name that begins with @ is an abstract socket, which needs none. */
export function directoriesOf(parameters: ReadonlyMap<string, ServerParameter>): readonly string[] {
  return ['unix_socket_directories', 'stats_temp_directory']
    .flatMap((name) => parameters.get(name)?.text.split(',') ?? [])
    .map((path) => path.trim().replace(/^"(.*)"$/, '$1'))
    .filter((path) => path !== '' && !path.startsWith('@'));
}

/** Returns undefined if the server is not a standby. */
function upstreamTextsFor(
  role: WantedRole,
  options: PostgresOptions,
  before: readonly string[],
  majorVersion: number,
): UpstreamTexts | undefined {
  if (role.kind === 'standby') return upstreamTexts(options, role.follow, majorVersion);
  const lines = role.kind === 'keep' ? before : [];
  const conninfo = settingIn(lines, 'primary_conninfo');
  if (conninfo === undefined) return undefined;
  return { conninfo: withLoginOf(options, conninfo, majorVersion), slot: settingIn(lines, 'primary_slot_name') ?? '' };
}

function followedIn(role: WantedRole): FollowTarget | undefined {
  return role.kind === 'standby' ? role.follow : undefined;
}

/** Writes the pgpass entry. It does so for an unchanged upstream too, because the password may have changed. */
async function writeUpstreamPassword(
  options: PostgresOptions,
  role: WantedRole,
  before: readonly string[],
): Promise<void> {
  const kept = role.kind === 'keep' ? settingIn(before, 'primary_conninfo') : undefined;
  const upstream = kept === undefined ? followedIn(role)?.upstream : upstreamFromConninfo(kept);
  if (upstream !== undefined) await writePgpass(options, pgpassFileOf(options), upstream, options.replication);
}

/** Merges the local, dynamic and fixed parameters into those that the server gets. */
export function parametersOf(
  options: PostgresOptions,
  settings: ServerSettings,
  majorVersion: number,
  roleSettings: SettingMap = {},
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
    { ...options.localParameters, ...roleSettings },
    {
      parameters: settings.parameters,
      synchronousMode: isOurs ? 'on' : 'off',
      managesStandbySlots: settings.standbySlots === 'override',
    },
    fixed,
  );
  const parameters = new Map(found.parameters);
  const name = SYNC_NAMES;
  // Written even if empty, to override any included file.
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

type TargetIn = <Name extends string>(dir: string, name: Name) => FileTarget & { readonly name: Name };

async function targetIn(options: PostgresOptions): Promise<TargetIn> {
  // If the data directory is group-readable, its files are too.
  const isGroupReadable = ((await stat(options.dataDir)).mode & 0o050) === 0o050;
  return (dir, name) => ({ name, path: join(dir, name), mode: isGroupReadable ? 0o640 : 0o600, owner: options.runAs });
}

/**
 * Removes recovery settings left by ALTER SYSTEM or `pg_basebackup -R`, which would override the agent's. The same
 * applies to the `reserved` parameters, which every clone would inherit. With synchronous_standby_names, none could then be promoted.
 * Returns whether there were any.
 */
async function stripAutoConf(target: FileTarget, reserved: readonly string[], reads: FileReads): Promise<boolean> {
  const text = await reads.text(target.path);
  if (text === undefined) return false;
  const isUnwanted = (name: string): boolean => isRecoveryParameter(name) || reserved.includes(name.toLowerCase());
  const stripped = withoutSettings(text, isUnwanted);
  if (stripped !== text) await writeFileIfChanged(target, stripped);
  return stripped !== text;
}
