// The pgBackRest repositories of this cluster, or of another one.
import { join } from 'node:path';
import { isBucket, locationOf } from '../../../config/features/backup-repository.ts';
import { type BackupSettings, repositoriesOf, type RepositoryName } from '../../../config/features/backup.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { commandQuote } from '../../../system/shell-quote.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import { segmentBytesOf } from '../../repository/coverage.ts';
import { archiveOf } from '../../repository/pgbackrest/archive.ts';
import { type LocatedRepository, locateInBucket } from '../../repository/pgbackrest/bucket-history.ts';
import { readBackup, readInfo, READING_MS } from '../../repository/pgbackrest/catalog.ts';
import { stanzaOf } from '../../repository/pgbackrest/config.ts';
import type { Backup, StanzaInfo } from '../../repository/pgbackrest/info.ts';
import { type Repository, writeRepository } from '../../repository/pgbackrest/repository.ts';
import { assertSupports, checkProgram } from '../../repository/pgbackrest/run.ts';
import { type ArchiveGap, type BackupStatus, STATUS_ENDPOINT } from '../../repository/status.ts';
import { spoolIn } from '../../copies/places.ts';
import { BULK_MS, deadlineFor, type Instance } from '../../copies/instance.ts';
import { archiveMovesFor } from '../archive-move.ts';
import type { Catalog } from '../plan/catalog.ts';
import { namedBackup, type RestoreRequest } from '../request.ts';
import { NeededWal, type WalReading } from './needed-wal.ts';
import { restoreCommandFor, restoreFiles } from './pgbackrest.ts';
import { settingsFor } from '../../repository/settings.ts';
import type { BackupSource } from './source.ts';
import {
  assertOneBackup,
  type Chain,
  chainScript,
  chooseSystem,
  combinedSource,
  withTimelinesOf,
} from './two-repositories.ts';
import { isCalled, isEndOnly } from '../../repository/marks.ts';

const READ_MS = 50_000;
const STATUS_MS = 2_000;
/** How long one of two repositories may take to answer before it is left out. */
const PROBE_MS = 15_000;

interface Wanted {
  readonly cluster: string;
  readonly name: RepositoryName;
  readonly settings: BackupSettings;
  readonly isPaired: boolean;
  /** etcd does not know the cluster, so the settings may lack the subdirectory that it last used. */
  readonly isLost?: boolean;
}

interface Readable {
  readonly name: RepositoryName;
  readonly source: BackupSource;
  readonly database: StanzaInfo;
}

type Probe = Readable | { readonly name: RepositoryName; readonly problem: Problem };

function repositoriesFor({ context }: Instance, cluster = context.scope, config: JsonRecord = {}): readonly Wanted[] {
  const found = settingsFor(context.sources(), cluster === context.scope ? undefined : config);
  const all = repositoriesOf(found.readOnly === undefined ? found : { ...found.readOnly, stanza: found.stanza });
  return all.map(([name, settings]) => ({ cluster, name, settings, isPaired: all.length > 1 }));
}

function archivesOf(local: Instance): readonly Wanted[] {
  return repositoriesFor(local).filter(({ settings }) => !settings.isReadOnly);
}

function isOwn(local: Instance, wanted: Wanted): boolean {
  return archivesOf(local).map(descriptionOf).includes(descriptionOf(wanted));
}

/** `origin` is what etcd has of `cluster`. */
export async function repositorySource(
  local: Instance,
  cluster: string,
  origin: ClusterView,
  request: Partial<RestoreRequest>,
): Promise<BackupSource> {
  const isLost = origin.initialize.value === undefined;
  const all = repositoriesFor(local, cluster, origin.config.raw).map((each) => ({ ...each, isLost }));
  const named = all.find(({ name }) => name === (request.repo ?? 'first'));
  if (named === undefined) throw new Refusal(BACKUP_ERRORS[all.length === 0 ? 'notConfigured' : 'noSecond']());
  const chosen = all.filter(({ name }) => name === (request.repo ?? name)).map(({ settings }) => settings);
  assertOneBucket(chosen, request.repo_time);
  const other = all.find((each) => each !== named);
  if (other === undefined) return singleSource(local, named, request);
  const isOwnArchive = all.some((each) => isOwn(local, each));
  if (request.repo === undefined)
    return { ...(await eitherSource(local, all, request, origin.initialize.value)), isOwnArchive };
  const source = { ...(await singleSource(local, named, request)), isOwnArchive };
  const found = request.inspect === true ? undefined : await probe(local, other, { ...request, repo_time: undefined });
  return found !== undefined && 'source' in found ? withTimelinesOf(source, found.source) : source;
}

/** Throws Refusal unless it is clear which bucket `time` applies to. Reading an intact one at that time would leave out commits. */
export function assertOneBucket(repositories: readonly BackupSettings[], time: string | undefined): void {
  const { length } = repositories.filter((each) => isBucket(each));
  if (time === undefined || length === 1) return;
  throw new Refusal(
    length === 0
      ? BACKUP_ERRORS.repoTimeUnusable({ reason: 'the repository is not a bucket' })
      : BACKUP_ERRORS.whichBucket(),
  );
}

async function eitherSource(
  local: Instance,
  all: readonly Wanted[],
  request: Partial<RestoreRequest>,
  clusterId: string | undefined,
): Promise<BackupSource> {
  const probes = await Promise.all(all.map((each) => probe(local, each, request)));
  const readable = probes.filter((each) => 'source' in each);
  assertOneBackup(
    readable.map(({ database }) => database),
    namedBackup(request),
  );
  const systemId = chooseSystem(
    readable.map(({ database }) => database),
    clusterId,
    request,
  );
  const [one, other] = readable.filter(({ database }) => database.systemId === systemId);
  if (one === undefined) {
    const problems = probes.flatMap((each) => ('problem' in each ? [each.problem] : []));
    const joined = (field: 'message' | 'hint'): string =>
      [...new Set(problems.map((problem) => problem[field]))].join('; and ');
    throw new Refusal({
      ...(problems[0] ?? BACKUP_ERRORS.notConfigured()),
      message: joined('message'),
      hint: joined('hint'),
    });
  }
  if (other !== undefined) return combinedSource(one.source, other.source, chainIn(local, purposeOf(request)));
  if (request.target?.kind === 'latest' && request.inspect !== true) assertNothingHidden(probes, one.name);
  // The end of a backup needs nothing from a repository that was read and lacks that backup.
  const matters = (each: Probe): boolean => 'problem' in each || request.target?.kind !== 'backup';
  const skipped = probes.filter((each) => each !== one && matters(each)).map(skippedNote);
  return { ...one.source, notes: [...(one.source.notes ?? []), ...skipped] };
}

/** Recovery notices that it has missed any other target, but an archive that ends early looks complete. */
function assertNothingHidden(probes: readonly Probe[], other: RepositoryName): void {
  for (const each of probes)
    if ('problem' in each && each.problem.code !== BACKUP_ERRORS.noStanza.code)
      throw new Refusal(BACKUP_ERRORS.latestUnknown({ name: each.name, detail: each.problem.message, other }));
}

function skippedNote(skipped: Probe): string {
  return 'problem' in skipped
    ? `The ${skipped.name} repository is left out, with any backups and newer WAL that only it has: ${skipped.problem.message} (${skipped.problem.code}).`
    : `The ${skipped.name} repository is left out, because it holds another cluster or major version (system identifier ${skipped.database.systemId}).`;
}

async function probe(local: Instance, wanted: Wanted, request: Partial<RestoreRequest>): Promise<Probe> {
  const { name } = wanted;
  try {
    const source = await singleSource(local, wanted, request);
    return {
      name,
      source,
      database: databaseFor(await readInfo(source.repository, deadlineFor(local, PROBE_MS)), request),
    };
  } catch (error) {
    if (!(error instanceof KornakError) || local.signal.aborted) throw error;
    return { name, problem: error.problem };
  }
}

function purposeOf({ inspect }: Partial<RestoreRequest>): string {
  return inspect === true ? 'inspect' : 'restore';
}

function chainIn({ context, member }: Instance, purpose: string): Chain {
  return async (commands) => {
    const path = join(context.dir, `${purpose}-wal`);
    await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, chainScript(commands));
    return `sh ${commandQuote(path)} %f "%p"; s=$?; [ $s -le 1 ] || s=126; exit $s`;
  };
}

/** Fetches WAL for the data in `dir`, whichever system identifier it has. Throws KornakError if no repository is usable. */
export async function ownRestoreCommand(local: Instance, dir: string): Promise<string> {
  const all = archivesOf(local);
  const probes = all.length > 1 ? await Promise.all(all.map((each) => probe(local, each, {}))) : [];
  const [one, other] = probes.filter((each) => 'source' in each).map(({ source }) => source);
  if (one !== undefined)
    return (other === undefined ? one : combinedSource(one, other, chainIn(local, 'undo'))).restoreCommand(dir);
  if (all[0] === undefined) throw new Refusal(BACKUP_ERRORS.notConfigured());
  return (await singleSource(local, all[0], {})).restoreCommand(dir);
}

async function singleSource(
  local: Instance,
  wanted: Wanted,
  request: Partial<RestoreRequest>,
): Promise<BackupSource & { readonly repository: Repository }> {
  const { binaries } = local;
  const { name, isPaired } = wanted;
  const configured = await openRepository(local, wanted);
  const version = await checkProgram(configured, binaries.majorVersion, deadlineFor(local, READ_MS));
  assertSupports(version, wanted.settings.repository);
  const isSearched = isBucket(wanted.settings) && (request.repo_time !== undefined || wanted.isLost === true);
  const repository: LocatedRepository = isSearched
    ? await locateInBucket(configured, request.repo_time, deadlineFor(local, READ_MS))
    : configured;
  const isOwnArchive = isOwn(local, wanted);
  const spoolOf = (dataDir: string): string => join(spoolIn(dataDir), name === 'first' ? '' : name);
  let opened: OpenArchive | undefined;
  return {
    repository,
    description: `stanza ${repository.stanza} in ${repository.location}${isPaired ? ` (${name} repository)` : ''}`,
    isOwnArchive,
    notes: repository.notes ?? [],
    archiveMoves: isSearched && isOwnArchive ? archiveMovesFor(wanted.settings, repository.subdirectory, request) : [],
    async catalog(timeline) {
      opened ??= await openArchive(local, wanted, repository, request);
      return catalogFrom(await opened.wal.read(timeline, deadlineFor(local, READING_MS)), opened.status);
    },
    async tablespaces({ label }) {
      const { tablespaceOids, tablespacePaths } = await readBackup(repository, label, deadlineFor(local, READ_MS));
      return tablespaceOids.map((oid, index) => ({ oid: String(oid), path: tablespacePaths?.[index] ?? '' }));
    },
    extract: ({ label }, to) =>
      restoreFiles({ ...repository, version }, label, to, deadlineFor({ ...local, signal: to.signal }, BULK_MS)),
    restoreCommand(dataDir, until) {
      const prefetch = until === undefined ? undefined : { until, spoolDir: spoolOf(dataDir) };
      const command = restoreCommandFor(repository, dataDir, prefetch);
      // The further options could make the command longer than PostgreSQL allows.
      return isSearched ? chainIn(local, `${purposeOf(request)}-${name}`)([command]) : command;
    },
  };
}

interface OpenArchive {
  readonly wal: NeededWal;
  readonly status: BackupStatus | undefined;
}

async function openArchive(
  local: Instance,
  { cluster, name }: Wanted,
  repository: Repository,
  request: Partial<RestoreRequest>,
): Promise<OpenArchive> {
  const [stanza, both] = await Promise.all([
    readInfo(repository, deadlineFor(local, READ_MS)),
    // What the cluster knows of damage and gaps is about the present files.
    cluster === local.context.scope && request.repo_time === undefined ? backupStatus(local) : undefined,
  ]);
  const info = databaseFor(stanza, request);
  const own = name === 'first' ? both : both?.second;
  const status = info.successorId === undefined ? own : undefined;
  const archive = archiveOf(repository, info);
  const root = await archive.list('', deadlineFor(local, READING_MS));
  const need = { ...request, known: status?.listing, lastSegment: local.drill?.lastSegment };
  return { wal: new NeededWal(archive, info, root, need), status };
}

/** Each `stanza-upgrade` begins another database in the stanza. Only a label, a name or a time can lead to an earlier one. */
export function databaseFor(current: StanzaInfo, request: Partial<RestoreRequest>): StanzaInfo {
  const { target } = request;
  const named = namedBackup(request);
  const fits = (backup: Backup): boolean =>
    named === undefined
      ? target?.kind === 'time' && backup.finishedAtMs <= Date.parse(target.value) && !isEndOnly(backup)
      : isCalled(backup, named);
  return [...(current.earlier ?? []), current].findLast(({ backups }) => backups.some(fits)) ?? current;
}

/** Describes the stanza that this cluster archives into, if it belongs to this system identifier. Throws if it cannot be read. */
export async function ownStanzaOf(local: Instance, systemId: string): Promise<string | undefined> {
  for (const wanted of archivesOf(local)) {
    const info = await readInfo(await openRepository(local, wanted), deadlineFor(local, READ_MS)).catch(
      (error: unknown) => {
        if (error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code) return undefined;
        throw error;
      },
    );
    if (info?.systemId === systemId) return descriptionOf(wanted);
  }
  return undefined;
}

function openRepository(local: Instance, { settings, cluster, name }: Wanted): Promise<Repository> {
  const stanza = stanzaOf(settings, cluster);
  const dir = join(local.context.dir, `pgbackrest-${stanza}${name === 'first' ? '' : `.${name}`}`);
  const processes = Math.max(settings.processes, local.minProcesses ?? 0);
  return writeRepository(
    { settings: { ...settings, processes }, stanza, dir },
    local.member.runAs,
    deadlineFor(local, READ_MS),
  );
}

function descriptionOf({ settings, cluster }: Wanted): string {
  return `stanza ${stanzaOf(settings, cluster)} in ${locationOf(settings)}`;
}

/** As far as the backup feature on this member knows. A restore must not depend on its answer. */
async function backupStatus({ context }: Instance): Promise<BackupStatus | undefined> {
  const self = context.cluster().view?.members.find(({ name }) => name === context.name);
  const call = { ...STATUS_ENDPOINT, budgetMs: STATUS_MS };
  return self && (await callFeature(context, self, call).catch(() => undefined));
}

/** Only a verification finds damaged WAL, and reports it as a gap. A segment that was stored since then has filled the gap. */
function isKnownDamaged(name: string, storedMs: number, { listing, last_verify: verified }: BackupStatus): boolean {
  const position = name.slice(8);
  const isIn = ({ first, last }: ArchiveGap): boolean =>
    name >= first && name <= last && position >= first.slice(8) && position <= last.slice(8);
  return listing?.gaps.some(isIn) === true && verified !== null && storedMs <= Date.parse(verified.finished_at);
}

export function catalogFrom(reading: WalReading, status: BackupStatus | undefined): Catalog {
  const { systemId, successorId, majorVersion, backups, files, unlisted, timeline, history } = reading;
  const damaged = (status?.listing?.backups ?? []).filter(({ state }) => state === 'damaged').map(({ label }) => label);
  const segments = new Map<string, number>();
  const historyTimes: [number, number][] = [];
  for (const [name, storedMs] of files)
    if (name.endsWith('.history')) historyTimes.push([timelineOf(name), storedMs]);
    // Times are in whole seconds, rounded down.
    else if (status === undefined || !isKnownDamaged(name, storedMs, status)) segments.set(name, storedMs + 1000);
  return {
    systemId,
    successorId,
    majorVersion,
    segmentBytes: segmentBytesOf(backups),
    backups: backups.map((backup) => ({
      ...backup,
      finishedMs: backup.finishedAtMs,
      bytes: backup.databaseBytes,
      isDamaged: damaged.includes(backup.label),
    })),
    segments,
    unlisted,
    highestTimeline: Math.max(1, ...new Set([...files.keys(), ...(unlisted ?? [])].map(timelineOf))),
    historyTimes,
    histories: new Map(history.length === 0 ? [] : [[timeline, history]]),
  };
}
