// What a rebuild asks a node, which can reach the repository and etcd.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '../../client/client.ts';
import { namedCluster } from '../../client/read-cluster.ts';
import { type BackupSettings, repositoriesOf } from '../../config/features/backup.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { unfinishedRestore } from '../../core/model/restore.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { decodeSettings, type SavedSettings } from '../../features/backup/saved-settings.ts';
import { archiveOf } from '../../features/repository/pgbackrest/archive.ts';
import { locateInBucket } from '../../features/repository/pgbackrest/bucket-history.ts';
import { readInfo } from '../../features/repository/pgbackrest/catalog.ts';
import { stanzaOf } from '../../features/repository/pgbackrest/config.ts';
import { type Repository, writeRepository } from '../../features/repository/pgbackrest/repository.ts';
import { assertSupports, checkProgram, runPgBackRest } from '../../features/repository/pgbackrest/run.ts';
import { settingsFor } from '../../features/repository/settings.ts';
import { newestTimeline } from '../../features/restore/plan/catalog.ts';
import { routesTo } from '../../features/restore/plan/route.ts';
import type { Target } from '../../features/restore/request.ts';
import { NeededWal, type WalReading } from '../../features/restore/source/needed-wal.ts';
import { assertOneBucket, catalogFrom, databaseFor } from '../../features/restore/source/repository.ts';
import { mergeCatalogs } from '../../features/restore/source/two-repositories.ts';
import { type Deadline, deadlineIn } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { linesOf } from '../observe/host-facts.ts';
import { nodeClient } from '../observe/node-access.ts';
import { defineCall } from '../remote/call.ts';
import { foreignTimelineNotes } from '../../features/restore/plan/foreign-timeline.ts';
import { isEndOnly } from '../../features/repository/marks.ts';

const READ_MS = 240_000;
const OR_REMOVE = 'if one of the two repositories is lost, take it out of the file';

interface SourceRequest {
  readonly cluster: string;
  readonly backup: JsonRecord;
  readonly time?: string | undefined;
  readonly repoTime?: string | undefined;
}

interface StateRequest {
  /** It is written to /config, unless a restore has begun. */
  readonly config?: JsonRecord | undefined;
  /** No agent of this rebuild has run yet. */
  readonly mustBeNew?: boolean | undefined;
}

export interface Source {
  readonly majorVersion: number;
  readonly backup: { readonly label: string; readonly bytes: number };
  readonly lastWalAt: string;
  /** Those that have backups. `isSecond` is its place in the given file. */
  readonly repositories: readonly {
    readonly location: string;
    readonly isSecond: boolean;
    /** When each within the ordinary retention finished, oldest first. */
    readonly fullBackupsMs: readonly number[];
    readonly saved?: SavedSettings | undefined;
  }[];
  readonly notes: readonly string[];
}

export interface RestoreState {
  readonly phase: 'empty' | 'restoring' | 'starting' | 'restored';
  readonly members: readonly string[];
  readonly config: JsonRecord;
  readonly progress: string;
}

interface Reading {
  readonly location: string;
  readonly isSecond: boolean;
  readonly catalog: WalReading;
  readonly notes: readonly string[];
}

export const READ_SOURCE = defineCall<SourceRequest, Source>({
  name: 'read the repository',
  user: 'postgres',
  limitMs: READ_MS + 60_000,
  run: describeSource,
});

export const READ_RESTORE = defineCall({
  name: 'read the state of the restore',
  run: async () => describeState({}, await nodeClient()),
});

export const WRITE_CONFIG = defineCall({
  name: 'write the dynamic configuration',
  changes: true,
  run: async (request: StateRequest) => describeState(request, await nodeClient()),
});

/** Only reads. Throws Refusal if a repository is unreadable, or the target is out of reach. */
export async function describeSource({ cluster, backup, time, repoTime }: SourceRequest): Promise<Source> {
  const target: Target = time === undefined ? { kind: 'latest', value: '' } : { kind: 'time', value: time };
  const settings = settingsFor({ local: { kornak: { backup } }, shared: {} });
  const all = repositoriesOf(settings.readOnly ?? settings);
  assertOneBucket(
    all.map(([, each]) => each),
    repoTime,
  );
  const results = await Promise.all(all.map(([, each]) => read(each, cluster, target, repoTime))).catch(
    (error: unknown) => {
      if (!(error instanceof KornakError) || all.length === 1) throw error;
      throw new Refusal({ ...error.problem, hint: `${error.problem.hint}; ${OR_REMOVE}` });
    },
  );
  const found = results.filter((each) => 'catalog' in each);
  const problems = results.filter((each) => 'code' in each);
  if (found[0] === undefined) throw new Refusal(problems[0] ?? REBUILD_ERRORS.noRepository());
  const ids = [...new Set(found.map(({ catalog }) => catalog.systemId))];
  if (ids.length > 1) {
    const problem = BACKUP_ERRORS.repositoriesDiffer({ detail: `their system identifiers are ${ids.join(' and ')}` });
    throw new Refusal({ ...problem, hint: 'keep only the one to restore from in the file' });
  }
  const merged = found.map(({ catalog }) => catalogFrom(catalog, undefined)).reduce(mergeCatalogs);
  const wish = { target, timeline: newestTimeline(merged), backup: undefined, liveLsn: undefined, nowMs: Date.now() };
  const [route] = routesTo(merged, wish);
  return {
    majorVersion: found[0].catalog.majorVersion,
    backup: { label: route.backup.label, bytes: route.backup.bytes },
    lastWalAt: new Date(route.lastStoredMs).toISOString(),
    repositories: found
      .toSorted((a, b) => lastStoredMs(b) - lastStoredMs(a))
      .map(({ catalog: { backups }, location, isSecond }) => ({
        location,
        isSecond,
        fullBackupsMs: backups
          .filter((each) => each.type === 'full' && !isEndOnly(each))
          .map(({ finishedAtMs }) => finishedAtMs),
        saved: backups.map((each) => decodeSettings(each.settings ?? '')).findLast(Boolean),
      })),
    notes: [
      ...foreignTimelineNotes(merged, wish.timeline, 'rebuild'),
      ...problems.map(({ message }) => `One repository is not used, because ${message}.`),
      ...found.flatMap(({ notes }) => notes),
    ],
  };
}

/** A repository that had been failing has older settings. */
function lastStoredMs({ catalog }: Reading): number {
  return [...catalog.files.values()].reduce((a, b) => Math.max(a, b), 0);
}

async function readWal(repository: Repository, target: Target, deadline: Deadline): Promise<WalReading> {
  const info = databaseFor(await readInfo(repository, deadline), { target });
  const archive = archiveOf(repository, info);
  const wal = new NeededWal(archive, info, await archive.list('', deadline), { target });
  const { timeline } = await wal.read(undefined, deadline);
  return wal.read(timeline, deadline);
}

/** Returns a problem if the repository has nothing of this cluster. */
async function read(
  settings: BackupSettings,
  cluster: string,
  target: Target,
  repoTime: string | undefined,
): Promise<Reading | Problem> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-rebuild-'));
  const deadline = deadlineIn(PROCESS_CLOCK, READ_MS);
  try {
    const configured = await writeRepository(
      { settings, stanza: stanzaOf(settings, cluster), dir },
      undefined,
      deadline,
    );
    assertSupports(await checkProgram(configured, undefined, deadline), settings.repository);
    const repository = await locateInBucket(configured, repoTime, deadline);
    const { location, stanza, notes = [] } = repository;
    const catalog = await readWal(repository, target, deadline).catch((error: unknown) => {
      if (!(error instanceof KornakError) || error.problem.code !== BACKUP_ERRORS.noStanza.code) throw error;
    });
    if (catalog) return { location, isSecond: settings.isFromSecond === true, catalog, notes };
    const stanzas = linesOf(await runPgBackRest(repository, { command: 'repo-ls', args: ['backup'], deadline }));
    const found = stanzas.filter((name) => name !== stanza).join(', ');
    return found === ''
      ? REBUILD_ERRORS.emptyRepository({ repository: location })
      : REBUILD_ERRORS.otherRepository({ repository: location, found, cluster: stanza });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

async function describeState({ config, mustBeNew }: StateRequest, client: Client): Promise<RestoreState> {
  const cluster = namedCluster(undefined, client);
  const { dcs } = client;
  const { view } = await dcs.read(cluster);
  const running = (await dcs.operations(cluster).list()).find(
    ({ kind, state }) => kind === 'restore' && state === 'running',
  );
  const [idle, busy] =
    view.initialize.value === undefined ? (['empty', 'restoring'] as const) : (['restored', 'starting'] as const);
  const phase = (running ?? unfinishedRestore(view)) === undefined ? idle : busy;
  if (mustBeNew === true && (phase !== 'empty' || view.members.length > 0))
    throw new Refusal(REBUILD_ERRORS.etcdHasCluster({ cluster }));
  if (config !== undefined && phase === 'empty') await dcs.writeConfig(cluster, config, view.config.revision);
  return {
    phase,
    members: view.members.map(({ name }) => name),
    config: view.config.raw ?? {},
    progress: progressText(running?.progress),
  };
}

function progressText(
  progress: { readonly phase: string; readonly fraction?: number | undefined } | null | undefined,
): string {
  const { phase = '', fraction } = progress ?? {};
  return fraction === undefined ? phase : `${phase}, ${Math.round(fraction * 100)}%`;
}
