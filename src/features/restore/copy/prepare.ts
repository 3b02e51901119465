// Extracts a backup and replays it to the target, continuing from wherever an earlier attempt ended.
import { dirname, join } from 'node:path';
import { lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { Refusal } from '../../../system/refusal.ts';
import { WalPath } from '../../repository/coverage.ts';
import { withDiskWatch } from '../../../system/disk-watch.ts';
import { RESERVE_BYTES } from '../../copies/disk-watch.ts';
import { type Instance, scratchDirOf } from '../../copies/instance.ts';
import { wantsAllCommits } from '../plan/archive-end.ts';
import type { Catalog, Tablespace } from '../plan/catalog.ts';
import { assertSameSystem, currentCatalog, type Survey, survey } from '../plan/survey.ts';
import type { CopyState, Extracted } from '../records.ts';
import type { RestoreRequest } from '../request.ts';
import { registeredWithSource } from '../source/registration.ts';
import { withLocalFallback } from '../source/wal-directory.ts';
import { assertVersion, instanceForCopy } from '../versions.ts';
import { extractCopy } from './copy-files.ts';
import { CopyServer } from '../../copies/copy-server.ts';
import { recoverKeptData } from './kept-data.ts';
import { unlockTablespaces } from './late-tablespaces.ts';
import { secureNewestWal, surveyWithAllCommits } from './newest-wal.ts';
import { parked, parkedTablespace, removeParked, walHomeOf } from '../../copies/places.ts';
import { recover, type Recovery, TargetMissed } from './recover.ts';
import { progressMeter } from './progress-meter.ts';
import { machineFor, minProcessesOn, replayTuning } from './resources.ts';

export interface Preparation {
  readonly state: () => CopyState;
  /** Stores the change durably. */
  readonly update: (change: Partial<CopyState>) => Promise<void>;
  readonly progress: (progress: TaskProgress) => void;
  readonly port?: number;
}

export interface Prepared {
  /** Still in recovery. */
  readonly server: CopyServer;
  readonly stopped: string;
}

const REPLAYING = 'replaying WAL';
const ARCHIVING = 'waiting for the primary to archive its newest WAL';

export function prepareCopy(local: Instance, preparation: Preparation): Promise<Prepared> {
  const { state, progress } = preparation;
  return registeredWithSource(local, state().request, progress, (reader) => extractAndRecover(reader, preparation));
}

async function extractAndRecover(local: Instance, preparation: Preparation): Promise<Prepared> {
  const { state } = preparation;
  // The copy's WAL is beside the live server's, which may be on a disk of its own.
  const homes = [local.dataDir, (await walHomeOf(local.dataDir)) ?? local.dataDir].map((home) => dirname(home));
  // Until the check of space has passed, a full disk gets its error, which has the sizes.
  let isFilling = state().extracted !== undefined;
  const update: Preparation['update'] = (change) => {
    isFilling = true;
    return preparation.update(change);
  };
  const dirs = (): readonly string[] => (isFilling ? [...new Set(homes), ...state().tablespaces] : []);
  // This may free a full disk, so it comes before the watch.
  if (state().request !== undefined && state().extracted === undefined) await discardCopy(local, state());
  const minProcesses = minProcessesOn(await machineFor(local, state().request));
  return withDiskWatch({ dirs, problem: RESTORE_ERRORS.diskFilling, floorBytes: RESERVE_BYTES }, async (filling) => {
    const watched = { ...local, minProcesses, signal: AbortSignal.any([local.signal, filling]) };
    const { request, undone } = state();
    if (request !== undefined) return recoverBackup(watched, request, { ...preparation, update });
    const server = await serverOn(watched, state().label);
    preparation.progress({ phase: REPLAYING });
    return { server, stopped: await recoverKeptData(server, undone, tablespacePlacer(local, preparation)) };
  });
}

/** A server with the programs of the copy's version, so the copy must exist. */
export async function serverOn(local: Instance, label: string, port?: number): Promise<CopyServer> {
  const dir = parked(local.dataDir, label);
  return new CopyServer(await instanceForCopy(local, dir), dir, port);
}

/** Tries older backups while the target is not found. */
async function recoverBackup(local: Instance, request: RestoreRequest, preparation: Preparation): Promise<Prepared> {
  const { state, update, port } = preparation;
  for (;;) {
    const extracted = state().extracted ?? (await extract(local, request, preparation));
    const server = await serverOn(local, state().label, port);
    try {
      const stopped = await recover(server, await recoveryOf(server, request, extracted, preparation));
      await assertNotDiscarded(server, extracted);
      return { server, stopped };
    } catch (error) {
      if (!(error instanceof TargetMissed) || !extracted.hasFallback) throw error;
      await update({ missed: [...state().missed, extracted.backup], extracted: undefined });
      await discardCopy(local, state());
    }
  }
}

async function assertNotDiscarded(server: CopyServer, { discarded }: Extracted): Promise<void> {
  if (discarded === undefined) return;
  const { passed } = await server.sql(`SELECT pg_last_wal_replay_lsn() > ${literal(discarded.beyond)} AS passed`);
  if (passed !== false) throw new Refusal(discarded.problem);
}

function homeOf(local: Instance, { oid, path }: Tablespace): string {
  const scratch = scratchDirOf(local);
  return scratch === undefined ? path : join(scratch, `tablespace-${oid}`);
}

/** Records the place first, so that it is watched, and deleted with the copy. */
function tablespacePlacer(local: Instance, { state, update }: Preparation): Recovery['placeTablespace'] {
  return async (tablespace) => {
    const home = homeOf(local, tablespace);
    await update({ tablespaces: [...new Set([...state().tablespaces, home])] });
    return parkedTablespace(home, state().label);
  };
}

/** Stops whatever runs on the copy, and deletes it if it came from a backup. */
export async function discardCopy(local: Instance, { label, request, tablespaces }: CopyState): Promise<void> {
  await new CopyServer(local, parked(local.dataDir, label)).kill();
  await unlockTablespaces(parked(local.dataDir, label));
  if (request !== undefined) await removeParked(local.dataDir, label, tablespaces);
}

/** A refusal must come before the hours of extraction. If there can be none, the primary archives during them. */
async function surveyWithNewestWal(
  local: Instance,
  request: RestoreRequest,
  { state, progress }: Preparation,
): Promise<{ readonly found: Survey; readonly archiving?: Promise<unknown>; readonly endNote?: string | undefined }> {
  const { missed } = state();
  const found = await survey(local, request, missed);
  const { primary, timeline } = found;
  const catalog = (of: Survey): Promise<Catalog> => currentCatalog(local, request, of);
  // An attempt with a newer backup has asked already.
  if (primary !== undefined && (local.drill !== undefined || missed.length > 0)) return { found };
  if (wantsAllCommits(request, local.context.scope)) {
    if (primary !== undefined) progress({ phase: ARCHIVING });
    return surveyWithAllCommits(local, request, found, { survey: () => survey(local, request, missed), catalog });
  }
  if (primary === undefined) return { found };
  return {
    found,
    archiving: secureNewestWal(local, { primary, timeline, readCatalog: () => catalog(found) }, request),
  };
}

async function extract(local: Instance, request: RestoreRequest, preparation: Preparation): Promise<Extracted> {
  const { state, update, progress } = preparation;
  progress({ phase: 'reading the backups' });
  const { found, archiving, endNote } = await surveyWithNewestWal(local, request, preparation);
  const { source, route } = found;
  for (const text of source.notes ?? [])
    local.context.publish({ kind: 'restore.repository_skipped', level: 'WARNING', text });
  if (found.spaceWarning !== undefined) local.context.log.log('WARNING', found.spaceWarning);
  const tablespaces = found.tablespaces.map((tablespace) => ({ ...tablespace, path: homeOf(local, tablespace) }));
  await update({ tablespaces: tablespaces.map(({ path }) => path) });
  const phase = local.drill === undefined ? `restoring backup ${route.backup.label}` : 'restoring files';
  progress({ phase });
  const { label } = state();
  const meter = progressMeter(local.context.clock, phase, route.backup.bytes);
  const onProgress = (fraction: number): void => progress(meter(fraction));
  await extractCopy(local, { source, backup: route.backup, tablespaces, label, onProgress });
  if (archiving !== undefined) progress({ phase: ARCHIVING });
  await archiving;
  const majorVersion = (await directoryVersion(parked(local.dataDir, label))) ?? 0;
  await assertVersion(local, found.view, { ...found.catalog, majorVersion }, request);
  const server = await serverOn(local, label);
  assertSameSystem(local, found, request, (await server.control()).control.systemId);
  const extracted = { ...(await extractedFrom(found, request, server.dir)), endNote };
  await update({ extracted });
  return extracted;
}

async function extractedFrom(found: Survey, request: RestoreRequest, dir: string): Promise<Extracted> {
  const { source, catalog, archived, localWalDir, timeline, route, hasFallback, isSeparate, discarded } = found;
  const command = await source.restoreCommand(dir, route.lastSegment);
  // A segment that is not archived yet may hold no complete record.
  const unsure = catalog.segmentBytes * (archived.has(route.lastSegment) ? 1n : 2n);
  return {
    backup: route.backup.label,
    bytes: route.backup.bytes,
    systemId: catalog.systemId,
    timeline,
    highestTimeline: catalog.highestTimeline,
    restoreCommand: localWalDir === undefined ? command : withLocalFallback(command, localWalDir),
    segmentBytes: Number(catalog.segmentBytes),
    startLsn: lsnToText(route.backup.startLsn),
    endLsn: lsnToText(route.endLsn),
    mustPass: lsnToText(lsn(route.endLsn > unsure ? route.endLsn - unsure : 0n)),
    hasGap: route.gap !== undefined,
    hasFallback,
    isSeparate,
    archiveMoves: source.archiveMoves,
    ...(request.timeline === undefined &&
      discarded?.ifBeyond !== undefined && {
        discarded: { beyond: lsnToText(discarded.ifBeyond), problem: discarded.problem },
      }),
  };
}

async function recoveryOf(
  { local, dir }: CopyServer,
  request: RestoreRequest,
  extracted: Extracted,
  preparation: Preparation,
): Promise<Recovery> {
  const { progress } = preparation;
  const phase = REPLAYING;
  progress({ phase });
  const { timeline, restoreCommand, hasGap } = extracted;
  const path = new WalPath({ timeline, history: [] }, BigInt(extracted.segmentBytes));
  const [start = 0n, end] = [extracted.startLsn, extracted.endLsn].map(lsnFromText);
  const first = path.numberAt(start);
  const count = Math.max(1, path.numberAt(end ?? 0n) - path.numberAt(start));
  const walBytes = count * extracted.segmentBytes;
  const meter = progressMeter(local.context.clock, phase, walBytes);
  return {
    tuning: await replayTuning(local, request, dir, (extracted.bytes ?? Infinity) + walBytes),
    target: request.target,
    isExclusive: request.exclusive === true,
    timeline,
    // A drill would never catch up with a busy archive.
    restoreCommand: local.drill ? `[ %f \\> ${local.drill.lastSegment} ] && exit 1; ${restoreCommand}` : restoreCommand,
    placeTablespace: tablespacePlacer(local, preparation),
    mustPass: lsnFromText(extracted.mustPass),
    mustNotPass: hasGap ? end : undefined,
    onSegment: (name) => progress(meter(Math.min(1, Math.max(0, path.numberOf(name) - first) / count))),
  };
}
