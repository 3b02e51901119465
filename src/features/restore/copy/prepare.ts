// Extracts a backup and replays it to the target, continuing from wherever an earlier attempt ended.
import { dirname } from 'node:path';
import { lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { reasonOf } from '../../../postgres/job-failure.ts';
import { WalPath } from '../../backup/archive/coverage.ts';
import { withDiskWatch } from '../../backup/disk-watch.ts';
import type { Host } from '../host.ts';
import { assertSameSystem, type Survey, survey } from '../plan/survey.ts';
import type { CopyState, Extracted } from '../records.ts';
import type { RestoreRequest } from '../request.ts';
import { registeredWithSource } from '../source/registration.ts';
import { withLocalFallback } from '../source/wal-directory.ts';
import { extractCopy } from './copy-files.ts';
import { CopyServer } from './copy-server.ts';
import { parked, removeParked, walHomeOf } from './places.ts';
import { recover, type Recovery, TargetMissed } from './recover.ts';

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

const ARCHIVE_MS = 30_000;

/** Data that an earlier restore replaced has all of its WAL. */
const KEPT_DATA: Omit<Recovery, 'onSegment'> = {
  target: { kind: 'latest', value: '' },
  isExclusive: false,
  timeline: 'latest',
  restoreCommand: '',
  mustPass: undefined,
  mustNotPass: undefined,
};

export function prepareCopy(host: Host, preparation: Preparation): Promise<Prepared> {
  const { state, progress } = preparation;
  return registeredWithSource(host, state().request, progress, (reader) => extractAndRecover(reader, preparation));
}

async function extractAndRecover(host: Host, preparation: Preparation): Promise<Prepared> {
  const { state, update, port } = preparation;
  // The copy's WAL is beside the live server's, which may be on a disk of its own.
  const homes = [host.dataDir, (await walHomeOf(host.dataDir)) ?? host.dataDir].map((home) => dirname(home));
  const dirs = (): readonly string[] =>
    state().request === undefined ? [] : [...new Set(homes), ...state().tablespaces];
  return withDiskWatch({ dirs, problem: RESTORE_ERRORS.diskFilling }, async (filling) => {
    const watched = { ...host, signal: AbortSignal.any([host.signal, filling]) };
    const server = new CopyServer(watched, parked(host.dataDir, state().label), port);
    for (;;) {
      const { request, extracted } = state();
      if (request !== undefined && extracted === undefined) await extract(server, request, preparation);
      try {
        return { server, stopped: await recover(server, recoveryOf(preparation)) };
      } catch (error) {
        const { missed, extracted: tried } = state();
        if (!(error instanceof TargetMissed) || tried?.hasFallback !== true) throw error;
        await update({ missed: [...missed, tried.backup], extracted: undefined });
      }
    }
  });
}

/** Stops whatever runs on the copy, and deletes it if it came from a backup. */
export async function discardCopy(host: Host, { label, request, tablespaces }: CopyState): Promise<void> {
  await new CopyServer(host, parked(host.dataDir, label)).kill();
  if (request !== undefined) await removeParked(host.dataDir, label, tablespaces);
}

async function extract(server: CopyServer, request: RestoreRequest, preparation: Preparation): Promise<void> {
  const { host } = server;
  const { state, update, progress } = preparation;
  await discardCopy(host, state());
  progress({ phase: 'reading the backups' });
  const found = await survey(host, request, state().missed);
  const { source, tablespaces, route, primary } = found;
  await update({ tablespaces: tablespaces.map(({ path }) => path) });
  // If this fails, recovery may still find the WAL on this member, or not need it.
  const archiving =
    primary &&
    callFeature(host.context, primary, {
      feature: 'restore',
      method: 'POST',
      path: '/archive-wal',
      budgetMs: ARCHIVE_MS,
    }).catch((error: unknown) =>
      host.context.log.log('WARNING', `could not archive the current WAL: ${reasonOf(error)}`),
    );
  const phase = `restoring backup ${route.backup.label}`;
  progress({ phase });
  const { label } = state();
  const onProgress = (fraction: number): void => progress({ phase, fraction });
  await extractCopy(host, { source, backup: route.backup, tablespaces, label, onProgress });
  await archiving;
  assertSameSystem(host, found, request, (await server.control()).control.systemId);
  await update({ extracted: extractedFrom(found, parked(host.dataDir, label)) });
}

function extractedFrom(found: Survey, dir: string): Extracted {
  const { source, catalog, archived, localWalDir, timeline, route, hasFallback } = found;
  const command = source.restoreCommand(dir, route.lastSegment);
  // A segment that is not archived yet may hold no complete record.
  const unsure = catalog.segmentBytes * (archived.has(route.lastSegment) ? 1n : 2n);
  return {
    backup: route.backup.label,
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
  };
}

function recoveryOf({ state, progress }: Preparation): Recovery {
  const { request, extracted } = state();
  const phase = 'replaying WAL';
  progress({ phase });
  if (request === undefined || extracted === undefined) return { ...KEPT_DATA, onSegment: () => undefined };
  const { timeline, restoreCommand, hasGap } = extracted;
  const path = new WalPath({ timeline, history: [] }, BigInt(extracted.segmentBytes));
  const [start = 0n, end] = [extracted.startLsn, extracted.endLsn].map(lsnFromText);
  const [first, count] = [path.numberAt(start), Math.max(1, path.numberAt(end ?? 0n) - path.numberAt(start))];
  return {
    target: request.target,
    isExclusive: request.exclusive === true,
    timeline,
    restoreCommand,
    mustPass: lsnFromText(extracted.mustPass),
    mustNotPass: hasGap ? end : undefined,
    onSegment: (name) => progress({ phase, fraction: Math.min(1, Math.max(0, path.numberOf(name) - first) / count) }),
  };
}
