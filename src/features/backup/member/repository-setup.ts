// Keeps this member's pgBackRest files for one repository in line with the settings.
import { join } from 'node:path';
import { BACKUP_SCRIPTS, standbyMarkerOf } from '../../../config/features/backup-commands.ts';
import { locationOf } from '../../../config/features/backup-repository.ts';
import {
  type BackupSettings,
  hasRepository,
  hasSecond,
  heldWalBytes,
  type RepositoryName,
} from '../../../config/features/backup.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import { sizeText } from '../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { pgpassText } from '../../../postgres/access/conf/pgpass.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { sessionOptions } from '../../../postgres/access/sql/session-settings.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import { defaultPassword, withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { OneAtATime } from '../../../system/one-at-a-time.ts';
import { runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, exists, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { type ConfigInput, stanzaOf } from '../../repository/pgbackrest/config.ts';
import { type Repository, writeRepository, writtenRepository } from '../../repository/pgbackrest/repository.ts';
import { assertSupports, checkProgram } from '../../repository/pgbackrest/run.ts';
import { putRecord, recordAt, type RepositoryState, stateOf } from '../records.ts';
import { archivePairScript, backlogLimit, restorePairScript } from './pair-scripts.ts';
import { HOLD, PAIR_SCRIPTS, type Place, restoreWalScript, wrapperScript } from './scripts.ts';
import { firstContext, secondContext, secondKeys } from './second-context.ts';

export type BackupContext = FeatureContext<'backup'>;

const SETUP_MS = 20_000;
/** A secret file or the program may change without a change of settings. */
const REFRESH_MS = { working: 60_000, failing: 3_000 };

export class RepositorySetup {
  readonly name: RepositoryName;
  /** Has this repository's settings, directory and keys. */
  readonly context: BackupContext;
  /** The context of the whole feature. */
  readonly feature: BackupContext;
  readonly member: LocalMember;
  /** A suspension's files and its record in etcd change together. */
  readonly suspensionChanges = new OneAtATime();
  #outcome: Promise<Repository> | undefined;
  #last: { readonly settings: BackupSettings; readonly server: string; readonly atMs: number } | undefined;
  /** Why the files could not be written. Earlier files stay, so archiving continues with them. */
  problem: Problem | undefined;
  /** Increases when the settings have changed. */
  revision = 0;
  /** The agent's marker exists, and the leader has not stored it in etcd yet. */
  #isMarked = false;

  constructor(feature: BackupContext, member: LocalMember, name: RepositoryName = 'first') {
    this.name = name;
    this.feature = feature;
    this.context = name === 'first' ? firstContext(feature) : secondContext(feature);
    this.member = member;
  }

  get isConfigured(): boolean {
    return this.name === 'first' ? hasRepository(this.context.settings()) : this.isPaired;
  }

  /** There are two repositories. */
  get isPaired(): boolean {
    return hasSecond(this.feature.settings());
  }

  get isPrimary(): boolean {
    return this.member.status()?.isPrimary === true;
  }

  /** Identifies the repository and the stanza. */
  get id(): string {
    const settings = this.context.settings();
    return `${locationOf(settings)} ${stanzaOf(settings, this.context.scope)}`;
  }

  get state(): RepositoryState {
    return stateOf(this.context.keys, this.id);
  }

  /** Why a cluster that was a standby cluster does not archive yet. */
  get holdProblem(): Problem | undefined {
    const { keys, name, scope } = this.context;
    const standby = recordAt(keys, 'standby');
    const settings = this.context.settings();
    if (standby === undefined && !this.#isMarked) return undefined;
    return standby?.held_timeline === undefined
      ? BACKUP_ERRORS.notReady({ member: name, detail: 'the stanza has not been checked since the promotion' })
      : BACKUP_ERRORS.archiveHeld({ stanza: stanzaOf(settings, scope), limit: sizeText(heldWalBytes(settings)) });
  }

  /** archive_command obeys this file, because it also runs while etcd or the feature host is down. */
  async writeHoldFile(): Promise<void> {
    const { isCurrent } = this.context.cluster();
    this.#isMarked = await exists(standbyMarkerOf(this.member.stateDir));
    if (this.holdProblem !== undefined) await this.put(HOLD, '');
    else if (isCurrent) await removeFile(join(this.context.dir, HOLD));
    if (this.#isMarked && isCurrent && this.name === 'first') await this.#storeMarker();
  }

  /** Also for a second repository that is configured only after the promotion. */
  async startHold(): Promise<void> {
    for (const keys of [secondKeys(this.feature.keys), this.feature.keys])
      if (recordAt(keys, 'standby') === undefined) await putRecord(keys, 'standby', {});
  }

  async #storeMarker(): Promise<void> {
    const { keys } = this.context;
    // The marker is outdated if the cluster has archived since.
    if ((recordAt(keys, 'standby') ?? recordAt(keys, 'archive')) === undefined) {
      if (this.member.status()?.isLeader !== true) return;
      await this.startHold();
    }
    await removeFile(standbyMarkerOf(this.member.stateDir));
    this.#isMarked = false;
  }

  deadline(budgetMs: number, signal = this.context.signal): Deadline {
    return deadlineIn(this.context.clock, budgetMs, signal);
  }

  /** Writes the files if they may be outdated. Rejects with KornakError if pgBackRest or a setting is unusable. */
  repository(): Promise<Repository> {
    const { database, superuser } = this.member.config().postgresql;
    const server = {
      dataDir: this.member.dataDir,
      port: this.member.server().port,
      user: superuser.username,
      database,
    };
    const now = {
      settings: this.context.settings(),
      server: JSON.stringify(server),
      atMs: this.context.clock.bootMs(),
    };
    const isFresh =
      this.#last?.settings === now.settings &&
      this.#last.server === now.server &&
      now.atMs - this.#last.atMs < REFRESH_MS[this.problem === undefined ? 'working' : 'failing'];
    if (this.#outcome !== undefined && isFresh) return this.#outcome;
    if (this.#last?.settings !== now.settings) this.revision += 1;
    this.#last = now;
    const earlier = this.#outcome?.catch(() => undefined) ?? Promise.resolve();
    this.#outcome = earlier.then(() => this.#write(now.settings, server));
    return this.#outcome;
  }

  async #write(settings: BackupSettings, server: NonNullable<ConfigInput['server']>): Promise<Repository> {
    const { dir, scope } = this.context;
    const { runAs, dataDir } = this.member;
    const deadline = this.deadline(SETUP_MS);
    try {
      if (!hasRepository(settings)) throw new KornakError(BACKUP_ERRORS.notConfigured());
      const { program } = settings;
      const version = await checkProgram({ program, runAs }, await directoryVersion(dataDir), deadline);
      const stanza = stanzaOf(settings, scope);
      const before = await writtenRepository(dir);
      if (settings.isFromSecond) await this.writeHoldFile();
      // The other repository must get its WAL even if the settings of this one are unusable.
      if (this.isPaired) await this.#writeScripts({ program, dir, stanza, env: before?.env }, settings);
      assertSupports(version, settings.repository);
      const repository = await writeRepository({ settings, stanza, dir, server }, runAs, deadline);
      await this.#writeScripts(repository, settings);
      if (before !== undefined && before.location !== repository.location) await this.stopArchiver();
      this.problem = undefined;
      return repository;
    } catch (error) {
      this.problem = featureProblem('backup', error);
      throw new KornakError(this.problem);
    }
  }

  async #writeScripts(place: Place, settings: BackupSettings): Promise<void> {
    const { dir, stanza } = place;
    const { dataDir } = this.member;
    const isPaired = hasSecond(settings);
    const restoreWal = restoreWalScript(place, dataDir);
    if (isPaired) {
      await this.put(PAIR_SCRIPTS.archive, archivePairScript(dir, stanza, backlogLimit(settings)));
      await this.put(PAIR_SCRIPTS.restoreFirst, restoreWal);
    }
    const disk = featureSettingsOf(this.feature.sources(), 'disk');
    const dropsWal = 'settings' in disk && disk.settings.dropsWal;
    await this.put(BACKUP_SCRIPTS.pgbackrest, wrapperScript(place, { ...settings, dropsWal }, isPaired), 0o750);
    await this.put(BACKUP_SCRIPTS.restoreWal, isPaired ? restorePairScript(dir, dataDir) : restoreWal);
  }

  /** Ends the uploads to a repository that is no longer configured, and forgets which files it has stored. */
  async stopArchiver(): Promise<void> {
    const args = [join(this.context.dir, BACKUP_SCRIPTS.pgbackrest), 'stop-archiver'];
    await runProgram({ program: 'sh', args, runAs: this.member.runAs, deadline: this.deadline(SETUP_MS) });
  }

  /** Writes a file in this repository's directory, and returns its path. */
  async put(name: string, text: string, mode = 0o600): Promise<string> {
    const path = join(this.context.dir, name);
    if (this.name === 'second') await ensureDirectory(this.context.dir, this.member.runAs);
    await writeFileIfChanged({ path, mode, owner: this.member.runAs }, text);
    return path;
  }

  /** The variables with which pgBackRest's libpq logs in as the superuser. The password is in a private file. */
  async loginEnvironment(): Promise<NodeJS.ProcessEnv> {
    const { superuser, database } = this.member.config().postgresql;
    const { username, options = {}, sslPassword } = withDefaultOptions(superuser);
    const server = this.member.server();
    const password =
      superuser.password?.reveal() ?? (await defaultPassword({ ...server, databases: [database], username })).password;
    const service = Object.entries({ ...options, host: server.host, sslpassword: sslPassword?.reveal() ?? '' });
    const lines = service.filter(([, value]) => value !== '').map(([name, value]) => `${name}=${value}\n`);
    return {
      PGSERVICE: 'kornak',
      PGSERVICEFILE: await this.put('pg_service.conf', `[kornak]\n${lines.join('')}`),
      PGPASSFILE: await this.put('pgpass', password === undefined ? '' : pgpassText(server, username, password)),
      PGCONNECT_TIMEOUT: '10',
      PGOPTIONS: sessionOptions(0, await directoryVersion(this.member.dataDir)),
    };
  }
}
