// The plan that an operator confirms.
import { callFeature } from '../../../client/feature-client.ts';
import { oneCopyNote } from '../../../core/explain/without-standby.ts';
import { needsStandby } from '../../../core/model/alone.ts';
import { lsnFromText } from '../../../core/model/lsn.ts';
import { isKeptForUndo } from '../../../core/model/restore.ts';
import { whyNotStoppable } from '../../../core/stop/obstacles.ts';
import { isInSync, whyNotOverwritable } from '../../../core/stop/overwrite.ts';
import { Refusal } from '../../../system/refusal.ts';
import { WalPath } from '../../repository/coverage.ts';
import { RESTORE_API } from '../api.ts';
import { linksIn, walHomeOf } from '../../copies/places.ts';
import { librariesIn, memberSetting, schedulersAmong } from '../../copies/server-settings.ts';
import type { Instance } from '../../copies/instance.ts';
import { readRecord } from '../records.ts';
import type { RestoreRequest, Target } from '../request.ts';
import { loginNotes } from '../run/passwords.ts';
import { replacementNotes, separationNotes } from '../side-effects.ts';
import { registrationWarning } from '../source/registration.ts';
import type { RestorePlan } from '../status.ts';
import { isOfUpgradedCluster } from '../versions.ts';
import { archiveEndNote, wantsAllCommits } from './archive-end.ts';
import { firstUnchecked } from './route.ts';
import { runningPrimary, type Survey, survey } from './survey.ts';
import type { Discarded } from './timelines.ts';
import { hasChangedOn } from '../../../core/model/collations.ts';
import { readCollationRecord } from '../../../postgres/jobs/collations/collation-record.ts';
import { foreignTimelineNotes, recordedForeignNote } from './foreign-timeline.ts';

const ASK_MS = 5_000;

/** Throws Refusal if the restore is known to be impossible. */
export async function planRestore(local: Instance, request: RestoreRequest): Promise<RestorePlan> {
  const { scope, name } = local.context;
  const found = await survey(local, request);
  const { view, catalog, route, timeline, source } = found;
  if (request.inspect !== true) await assertReplaceable(local, found, request);
  const isOwn = view.initialize.value === catalog.systemId || crossesUpgrade(found);
  const mode = request.inspect === true ? 'inspect' : isOwn ? 'in_place' : 'new_cluster';
  const hasData = mode !== 'inspect' && view.initialize.value !== undefined;
  const { label, finishedMs, bytes } = route.backup;
  return {
    cluster: scope,
    member: name,
    mode,
    target: request.target,
    timeline,
    source: route.backup.source ?? source.description,
    backup: { label, finished_at: new Date(finishedMs).toISOString(), bytes },
    wal: { first: route.firstSegment, last: route.lastSegment, gap: route.gap ?? null },
    replaces: hasData ? view.members.filter((member) => !isKeptForUndo(member)).map((member) => member.name) : [],
    discarded_wal_bytes: mode === 'in_place' ? discardedBytes(found, request.target) : null,
    data_dir: local.dataDir,
    ...(request.overwrite === true && { overwrites: true }),
    notes: await notesOf(local, found, request, mode),
  };
}

async function assertReplaceable(local: Instance, { view }: Survey, { overwrite }: RestoreRequest): Promise<void> {
  const member = local.context.name;
  const resumable = (await readRecord(local, 'journal'))?.id;
  const problem =
    whyNotStoppable(view, { member }, resumable) ?? (overwrite === true ? whyNotOverwritable(view, member) : undefined);
  if (problem !== undefined) throw new Refusal(problem);
}

function spaceNotes({ context, scratchDir }: Instance, { view, spaceWarning }: Survey, { overwrite }: RestoreRequest) {
  const effect = needsStandby(view.config.value) ? 'are blocked' : 'are stored on fewer members';
  return [
    spaceWarning !== undefined && `Kornak ${spaceWarning}. It stops before a disk is full.`,
    scratchDir !== undefined && `The copy does not fit beside the data directory, and goes to ${scratchDir}.`,
    overwrite === true &&
      isInSync(view, context.name) &&
      `${context.name} is a synchronous standby. Unless another replica takes its place, commits ${effect} during the restore.`,
    overwrite === true &&
      'A member that cannot be rewound afterwards, and has no room for a clone, needs your consent to delete its data.',
  ];
}

function crossesUpgrade({ view, catalog: { systemId }, isSeparate }: Survey): boolean {
  return !isSeparate && systemId !== view.initialize.value && isOfUpgradedCluster(view, systemId);
}

function upgradeNote(found: Survey, { inspect }: RestoreRequest): string | false {
  const { successorId, majorVersion } = found.catalog;
  if (inspect === true || !crossesUpgrade(found))
    return successorId !== undefined && 'This backup is from before a stanza-upgrade.';
  const version = majorVersion === undefined ? "the backup's version of PostgreSQL" : `PostgreSQL ${majorVersion}`;
  return `The cluster returns to ${version}, which every member must have installed. This discards every commit since the version changed, and all replicas are rebuilt, including a kept member whose agent is down.`;
}

function collationNote({ member, binaries }: Instance, { catalog }: Survey): string | false {
  const record = readCollationRecord(member);
  if (record === undefined || !hasChangedOn(catalog.majorVersion ?? binaries.majorVersion, record)) return false;
  return 'If the target precedes the change of collation library, applications are rejected after the restore until the indexes on text are rebuilt. "kornakctl doctor" shows the progress.';
}

/** The position of a time is unknown if the WAL before it was not listed. */
function isLocated(found: Survey, target: Target): boolean {
  return target.kind === 'lsn' || (target.kind === 'time' && firstUnchecked(found, target) === undefined);
}

/** For a time, counts from the first segment that was stored after it. */
function discardedBytes(found: Survey, target: Target): number | null {
  const { catalog, timeline, route, view } = found;
  const { value } = target;
  if (!isLocated(found, target) || catalog.systemId !== view.initialize.value) return null;
  const path = new WalPath({ timeline, history: catalog.histories.get(timeline) ?? [] }, catalog.segmentBytes);
  let number = path.numberAt(route.backup.startLsn);
  while ((catalog.segments.get(path.nameOf(number)) ?? Infinity) < Date.parse(value)) number += 1;
  const end = (view.status.optime ?? 0n) > route.endLsn ? (view.status.optime ?? 0n) : route.endLsn;
  return Math.max(0, Number(end - (lsnFromText(value) ?? path.startOf(number))));
}

async function notesOf(
  local: Instance,
  found: Survey,
  request: RestoreRequest,
  mode: RestorePlan['mode'],
): Promise<readonly string[]> {
  const { route, hasFallback, discarded } = found;
  return [
    ...(found.source.notes ?? []),
    ...foreignNotes(found, request),
    ...spaceNotes(local, found, request),
    ...archiveNotes(found, request),
    route.backup.hasPageErrors === true &&
      'This backup has pages with invalid checksums. Run pg_amcheck after the restore.',
    registrationWarning(local, request, found.origin),
    hasFallback && 'If the target precedes this backup, older backups are tried.',
    discarded && timelineNote(discarded, request),
    uncheckedNote(found, request),
    wantsAllCommits(request, local.context.scope) && archiveEndNote(found),
    upgradeNote(found, request),
    request.inspect !== true && collationNote(local, found),
    request.inspect !== true && oneCopyNote(found.view.config.value),
    ...(request.inspect === true ? [] : await sideEffectNotes(local, found)),
    await walLinkNote(local, request),
    ...(mode === 'in_place' && !found.isSeparate ? await loginNotes(local, found.view, request) : []),
  ].filter((note) => typeof note === 'string');
}

async function walLinkNote({ dataDir }: Instance, { inspect }: RestoreRequest): Promise<string | false> {
  const hasLink = (await linksIn(dataDir)).some(({ name }) => name === 'pg_wal');
  const losesLink = inspect !== true && hasLink && (await walHomeOf(dataDir)) === undefined;
  return losesLink && 'The separate WAL directory cannot be renamed, so the restored data will have pg_wal inside it.';
}

function foreignNotes({ foreign, catalog, timeline, primary }: Survey, request: RestoreRequest): readonly string[] {
  if (foreign !== undefined) return [recordedForeignNote(foreign, catalog, timeline)];
  return (primary ?? request.timeline) === undefined ? foreignTimelineNotes(catalog, timeline, 'restore') : [];
}

function archiveNotes({ source, takesOverArchive }: Survey, request: RestoreRequest): readonly (string | false)[] {
  const startsEmpty = request.repo_time !== undefined && (source.archiveMoves ?? []).length > 0;
  return [
    takesOverArchive &&
      "This cluster will continue the original's archive, and expire its backups. The original must never run again.",
    startsEmpty &&
      'The cluster will archive into a new subdirectory of the bucket. Run "kornakctl backup create" after the restore.',
  ];
}

function uncheckedNote(found: Survey, { target }: RestoreRequest): string | undefined {
  const segment = firstUnchecked(found, target);
  return segment && `The check for gaps in the WAL stopped at ${segment}. If later WAL is missing, recovery fails.`;
}

function timelineNote({ problem, ifBeyond }: Discarded, { timeline }: RestoreRequest): string {
  const text = `${problem.message}; ${problem.hint}.`;
  if (ifBeyond === undefined) return `This target was discarded: ${text}`;
  return `This target may have been discarded${timeline === undefined ? ', in which case the restore stops before it changes anything' : ''}: ${text}`;
}

/** The original's primary knows the names. A restore must not depend on its answer. */
async function sideEffectNotes(local: Instance, { view, origin, isSeparate }: Survey): Promise<readonly string[]> {
  const primary = runningPrimary(origin);
  const call = { ...RESTORE_API.replication, budgetMs: ASK_MS };
  const replication = primary && (await callFeature(local.context, primary, call).catch(() => undefined));
  if (!isSeparate) return replacementNotes(replication);
  const name = 'shared_preload_libraries';
  const setting = origin.config.value?.parameters[name];
  const ours = librariesIn(await memberSetting(local, name));
  const theirs = librariesIn(typeof setting === 'string' ? setting : '');
  const turnedOff = separationNotes(replication, schedulersAmong([...ours, ...theirs]));
  const missing = theirs.filter((library) => !ours.includes(library)).join(', ');
  return [
    ...turnedOff,
    ...(turnedOff.length > 0 && origin === view
      ? ['If this cluster is the original and not a copy, --take-over-archive turns nothing off.']
      : []),
    ...(missing === ''
      ? []
      : [`The original preloads ${missing}. Its extensions fail here unless ${name} has the same.`]),
  ];
}
