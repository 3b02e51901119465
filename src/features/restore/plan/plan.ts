// The plan that an operator confirms.
import { lsnFromText } from '../../../core/model/lsn.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { whyNotStoppable } from '../../../core/stop/obstacles.ts';
import { Refusal } from '../../../system/refusal.ts';
import { WalPath } from '../../backup/archive/coverage.ts';
import { linksIn, walHomeOf } from '../copy/places.ts';
import type { Host } from '../host.ts';
import { readRecord } from '../records.ts';
import { type RestoreRequest, type Target, utcText } from '../request.ts';
import { registrationWarning } from '../source/registration.ts';
import type { LastSwitch, RestorePlan } from '../status.ts';
import { type Survey, survey } from './survey.ts';

/** Throws Refusal if the restore is known to be impossible. */
export async function planRestore(host: Host, request: RestoreRequest): Promise<RestorePlan> {
  const { scope, name } = host.context;
  const found = await survey(host, request);
  const { view, catalog, route, timeline, source } = found;
  const resumable = (await readRecord(host, 'journal'))?.id;
  const problem = request.inspect === true ? undefined : whyNotStoppable(view, { member: name }, resumable);
  if (problem !== undefined) throw new Refusal(problem);
  const isOwn = view.initialize.value === catalog.systemId;
  const mode = request.inspect === true ? 'inspect' : isOwn ? 'in_place' : 'new_cluster';
  const hasData = mode !== 'inspect' && view.initialize.value !== undefined;
  const { label, finishedMs, bytes } = route.backup;
  return {
    cluster: scope,
    member: name,
    mode,
    target: request.target,
    timeline,
    source: source.description,
    backup: { label, finished_at: new Date(finishedMs).toISOString(), bytes },
    wal: { first: route.firstSegment, last: route.lastSegment, gap: route.gap ?? null },
    replaces: hasData ? view.members.map((member) => member.name) : [],
    discarded_wal_bytes: mode === 'in_place' ? discardedBytes(found, request.target) : null,
    data_dir: host.dataDir,
    notes: await notesOf(host, found, request),
  };
}

/** For a time, counts from the first segment that was stored after it. */
function discardedBytes({ catalog, timeline, route, view }: Survey, { kind, value }: Target): number | null {
  if (kind !== 'time' && kind !== 'lsn') return null;
  const path = new WalPath({ timeline, history: catalog.histories.get(timeline) ?? [] }, catalog.segmentBytes);
  let number = path.numberAt(route.backup.startLsn);
  while ((catalog.segments.get(path.nameOf(number)) ?? Infinity) < Date.parse(value)) number += 1;
  const end = (view.status.optime ?? 0n) > route.endLsn ? (view.status.optime ?? 0n) : route.endLsn;
  return Math.max(0, Number(end - (lsnFromText(value) ?? path.startOf(number))));
}

async function notesOf(host: Host, found: Survey, request: RestoreRequest): Promise<readonly string[]> {
  const { view, route, hasFallback, takesOverArchive } = found;
  const last = await readRecord(host, 'last');
  const isLastRelevant = request.timeline === undefined && last?.timeline === lastRestore(view)?.timeline;
  const hasWalLink = (await linksIn(host.dataDir)).some(({ name }) => name === 'pg_wal');
  const losesWalLink = request.inspect !== true && hasWalLink && (await walHomeOf(host.dataDir)) === undefined;
  return [
    takesOverArchive &&
      "This cluster will continue the original's archive, and expire its backups. The original must never run again.",
    route.backup.hasPageErrors === true &&
      'This backup has pages with invalid checksums. Run pg_amcheck after the restore.',
    registrationWarning(host, request, found.origin),
    hasFallback && 'If the target precedes this backup, older backups are tried.',
    isLastRelevant && last !== undefined && abandonedNote(last, request.target),
    losesWalLink && 'The separate WAL directory cannot be renamed, so the restored data will have pg_wal inside it.',
  ].filter((note) => typeof note === 'string');
}

/** The current timeline has no commits between the last restore's target and that restore. */
function abandonedNote({ at, target, previous_timeline: previous }: LastSwitch, wanted: Target): string | undefined {
  if (wanted.kind !== 'time' || previous === null || Date.parse(wanted.value) > Date.parse(at)) return undefined;
  if (target?.kind === 'time' && Date.parse(wanted.value) <= Date.parse(target.value)) return undefined;
  return `The restore at ${utcText(at)} discarded changes that may precede this target. To include them, add --timeline ${previous}.`;
}
