// What a restore of another cluster to the end of its WAL may leave out. Pure.
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { Refusal } from '../../../system/refusal.ts';
import { isOfOtherCluster, type RestoreRequest, utcText } from '../request.ts';
import type { Route } from './route.ts';

interface ArchiveEnd {
  readonly route: Pick<Route, 'lastSegment' | 'lastStoredMs'>;
  readonly primary: { readonly name: string } | undefined;
}

/** Whether the user expects every commit of another cluster. Recovery itself notices if it does not reach any other target. */
export function wantsAllCommits(request: RestoreRequest, scope: string): boolean {
  const isOfThePast = request.repo_time !== undefined;
  return isOfOtherCluster(request, scope) && request.target.kind === 'latest' && !isOfThePast;
}

/** `doubt` says why a running primary's commits may be missing. Throws Refusal for it, unless the user has accepted that. */
export function assertEndAccepted({ primary }: ArchiveEnd, request: RestoreRequest, doubt: string | undefined): void {
  const isAccepted = request.accept_archive_end === true || request.take_over_archive === true;
  if (primary === undefined || doubt === undefined || isAccepted) return;
  const values = { cluster: request.from_cluster ?? '', member: primary.name, reason: doubt };
  throw new Refusal(RESTORE_ERRORS.endUnconfirmed(values));
}

/** Undefined if the archive is known to have every commit. */
export function archiveEndNote({ route, primary }: ArchiveEnd, doubt?: string): string | undefined {
  if (primary !== undefined && doubt === undefined) return undefined;
  const reason = primary === undefined ? 'this etcd shows no primary of it on this timeline' : doubt;
  const stored = utcText(new Date(route.lastStoredMs).toISOString());
  return `The original has not confirmed that all of its commits are archived: ${reason}. The archive ends with ${route.lastSegment}, which was stored at ${stored}. Any later commit is missing in the copy.`;
}
