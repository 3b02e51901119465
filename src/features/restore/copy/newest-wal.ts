// Gets the WAL that a running primary has not archived yet into the archive, before recovery needs it, and checks that it has arrived.
import { callFeature } from '../../../client/feature-client.ts';
import { probeMember } from '../../../client/members/probe.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { type Lsn, lsnToText } from '../../../core/model/lsn.ts';
import { type Deadline, poll } from '../../../system/deadline.ts';
import { type Instance, within } from '../../copies/instance.ts';
import { WalPath } from '../../repository/coverage.ts';
import { RESTORE_API } from '../api.ts';
import type { Catalog } from '../plan/catalog.ts';
import { isOfOtherCluster, type RestoreRequest } from '../request.ts';

const STATUS_MS = 10_000;
const ARCHIVE_MS = 30_000;
/** Kornak's archive_timeout, and time to store the segment. */
const ARCHIVES_UNASKED_MS = 75_000;
const POLL_MS = 3_000;

interface Original {
  readonly primary: Member;
  readonly timeline: number;
  /** Lists the archive each time. */
  readonly readCatalog: () => Promise<Catalog>;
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
  const { context } = local;
  const { primary } = original;
  if (!isOfOtherCluster(request, context.scope) || request.target.kind === 'backup') {
    await askToArchive(local, primary);
    return undefined;
  }
  // The position needs no login. Another cluster usually has another one, but it also archives without being asked.
  const { status } = await probeMember(primary, context, { budgetMs: STATUS_MS });
  const answer = await askToArchive(local, primary);
  const position = status?.lsn ?? (answer === true ? primary.data.xlogLocation : undefined);
  const cause = causeOf(answer);
  if (position === undefined || answer === false) return cause ?? 'it has not reported its WAL position';
  const waits = typeof answer === 'string' && request.accept_archive_end !== true;
  const missing = await whyMissing(original, position, within(local, waits ? ARCHIVES_UNASKED_MS : 0));
  return missing && [missing, cause].filter(Boolean).join(', and ');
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

/** Returns whether the primary has archived its current segment, or else why it has not answered that. */
async function askToArchive({ context }: Instance, primary: Member): Promise<boolean | string> {
  try {
    return (await callFeature(context, primary, { ...RESTORE_API.archiveWal, budgetMs: ARCHIVE_MS })).archived;
  } catch (error) {
    context.log.log('WARNING', `could not archive the current WAL: ${reasonOf(error)}`);
    return reasonOf(error);
  }
}

function causeOf(answer: boolean | string): string | undefined {
  if (typeof answer === 'string') return `the request to archive failed: ${answer}`;
  return answer ? undefined : 'its archiving is failing, slow or off';
}

async function isArchived({ readCatalog, timeline }: Original, position: Lsn): Promise<boolean> {
  const { segments, segmentBytes, histories } = await readCatalog();
  const path = new WalPath({ timeline, history: histories.get(timeline) ?? [] }, segmentBytes);
  return segments.has(path.nameOf(path.numberAt(position - 1n)));
}
