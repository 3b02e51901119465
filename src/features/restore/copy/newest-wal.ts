// Gets the WAL that a running primary has not archived yet into the archive, before recovery needs it, and checks that it has arrived.
import { callFeature } from '../../../client/feature-client.ts';
import { probeMember } from '../../../client/members/probe.ts';
import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { type Lsn, lsnToText } from '../../../core/model/lsn.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import { deadlineFor, type Instance } from '../../copies/instance.ts';
import { WalPath } from '../../repository/coverage.ts';
import { RESTORE_API } from '../api.ts';
import { archiveEndNote, assertEndAccepted } from '../plan/archive-end.ts';
import type { Catalog } from '../plan/catalog.ts';
import { runningPrimary, type Survey } from '../plan/survey.ts';
import { isOfOtherCluster, type RestoreRequest } from '../request.ts';

const STATUS_MS = 10_000;
const ARCHIVE_MS = 30_000;
/** Kornak's archive_timeout, and time to store the segment. */
const ARCHIVES_UNASKED_MS = 75_000;
/** Matters only with an unusually long `ttl`. */
const PUBLISHED_MS_MAX = 600_000;
const POLL_MS = 3_000;

interface Original {
  readonly primary: Member;
  readonly timeline: number;
  /** Lists the archive each time. */
  readonly readCatalog: () => Promise<Catalog>;
}

interface Reader {
  readonly survey: () => Promise<Survey>;
  readonly catalog: (found: Survey) => Promise<Catalog>;
}

/**
 * For a restore of every commit of another cluster. `endNote` says what the copy may lack. Throws Refusal instead if that cluster
 * still has a primary afterwards, unless the user has accepted it.
 */
export async function surveyWithAllCommits(
  local: Instance,
  request: RestoreRequest,
  before: Survey,
  reader: Reader,
): Promise<{ readonly found: Survey; readonly endNote: string | undefined }> {
  let found = before;
  for (let attempt = 1; found.primary !== undefined; attempt += 1) {
    const { primary, timeline } = found;
    const readCatalog = reader.catalog.bind(undefined, found);
    const doubt = await secureNewestWal(local, { primary, timeline, readCatalog }, request);
    // This checks the new WAL for gaps, makes recovery fail if it stops before that WAL, and shows who is the primary now.
    found = await reader.survey();
    if (doubt === undefined) return { found, endNote: undefined };
    // After a failover, the new primary is asked too.
    if (found.timeline !== timeline && attempt === 1) continue;
    assertEndAccepted(found, request, doubt);
    return { found, endNote: archiveEndNote(found, doubt) };
  }
  return { found, endNote: archiveEndNote(found) };
}

/**
 * Returns why the archive may lack commits that another cluster's primary had made by now. A member has its own cluster's WAL too,
 * so for that cluster it only asks. Never rejects.
 */
export async function secureNewestWal(
  local: Instance,
  original: Original,
  request: RestoreRequest,
): Promise<string | undefined> {
  if (isOfOtherCluster(request, local.context.scope) && request.target.kind !== 'backup')
    return whyUnconfirmed(local, original, request);
  await askToArchive(local, original.primary);
  return undefined;
}

async function whyUnconfirmed(
  local: Instance,
  original: Original,
  request: RestoreRequest,
): Promise<string | undefined> {
  const { context } = local;
  const { primary } = original;
  // The position needs no login. Another cluster usually has another one, but it also archives without being asked.
  const { status } = await probeMember(primary, context, { budgetMs: STATUS_MS });
  const answer = await askToArchive(local, primary);
  const cause = causeOf(answer);
  if (isRefusal(answer)) return cause;
  const waits = answer.kind === 'failed' && request.accept_archive_end !== true;
  let position = status?.lsn ?? (answer.kind === 'succeeded' ? primary.data.xlogLocation : undefined);
  if (waits) position ??= await nextPublishedPosition(local, original, request);
  if (position === undefined) return cause ?? 'it has not reported its WAL position';
  const missing = await whyMissing(original, position, deadlineFor(local, waits ? ARCHIVES_UNASKED_MS : 0));
  return missing && [missing, cause].filter(Boolean).join(', and ');
}

/**
 * The position in the member key may predate the restore, and outlives a dead host. So it counts only once it has changed, or once the
 * key has outlasted its lease and a cycle of the agent. Undefined if the member is no longer the primary, or etcd does not answer.
 */
async function nextPublishedPosition(
  local: Instance,
  original: Original,
  request: RestoreRequest,
): Promise<Lsn | undefined> {
  const { clock, dcs, scope } = local.context;
  const { primary, timeline } = original;
  const startMs = clock.bootMs();
  const look = async (): Promise<{ readonly position?: Lsn | undefined } | undefined> => {
    const { view } = await dcs.read(request.from_cluster ?? scope);
    const now = runningPrimary(view);
    if (now?.name !== primary.name || now.data.timeline !== timeline) return {};
    const { ttlMs, loopWaitMs } = decodeDynamicConfig(view.config.raw ?? {}).config;
    const position = now.data.xlogLocation;
    const isCurrent = position !== primary.data.xlogLocation || clock.bootMs() - startMs >= ttlMs + loopWaitMs;
    return isCurrent ? { position } : undefined;
  };
  return (await poll(look, POLL_MS, deadlineFor(local, PUBLISHED_MS_MAX)).catch(() => undefined))?.position;
}

/** Looks at least once. Returns undefined as soon as the archive has the WAL up to `position`. */
async function whyMissing(original: Original, position: Lsn, deadline: Deadline): Promise<string | undefined> {
  const look = async (): Promise<true | undefined> => (await isArchived(original, position)) || undefined;
  try {
    if (await poll(look, POLL_MS, deadline)) return undefined;
    return `its WAL up to ${lsnToText(position)} is not in the archive`;
  } catch (error) {
    return `the archive could not be read again: ${reasonOf(error)}`;
  }
}

/** Returns whether the primary has archived its current segment. Fails if it has not answered that. */
async function askToArchive({ context }: Instance, primary: Member): Promise<Result<boolean>> {
  try {
    const { archived } = await callFeature(context, primary, { ...RESTORE_API.archiveWal, budgetMs: ARCHIVE_MS });
    return succeeded(archived);
  } catch (error) {
    context.log.log('WARNING', `could not archive the current WAL: ${reasonOf(error)}`);
    return failed(reasonOf(error));
  }
}

/** The primary has answered that it could not archive its segment. */
function isRefusal(answer: Result<boolean>): boolean {
  return answer.kind === 'succeeded' && !answer.value;
}

function causeOf(answer: Result<boolean>): string | undefined {
  if (answer.kind === 'failed') return `the request to archive failed: ${answer.why}`;
  return answer.value ? undefined : 'its archiving is failing, slow or off';
}

async function isArchived({ readCatalog, timeline }: Original, position: Lsn): Promise<boolean> {
  const { segments, segmentBytes, histories } = await readCatalog();
  const path = new WalPath({ timeline, history: histories.get(timeline) ?? [] }, segmentBytes);
  return segments.has(path.nameOf(path.numberAt(position - 1n)));
}
