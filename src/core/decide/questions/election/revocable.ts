// When the synchronous standbys may revoke a leader's term (docs/internals/safety.md): its commits must depend on them,
// and it must run Kornak with its own guard.
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, LeaderKey, MemberData } from '../../../model/cluster.ts';
import type { LeaderToWatch } from '../../../model/leader-signs.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import { upstreamOf } from '../../../topology/upstream.ts';
import { type Context, memberOf } from '../../context/context.ts';

export interface Revocable {
  readonly view: ClusterView;
  readonly leader: LeaderKey;
  readonly data: MemberData;
}

/** An absent member cannot vote, so it does not matter here. */
function canAllStandbysVote(view: ClusterView): boolean {
  const syncSet = syncSetOf(view);
  return view.members.every(({ name, data }) => !containsName(syncSet, name) || data.kornak !== undefined);
}

/** The leader has a term record, runs Kornak, and is fenced by its own guard. */
function isGuarded(view: ClusterView, { name, term }: LeaderKey, data: MemberData): boolean {
  const isMarked = view.unguarded.some((mark) => mark.name === name);
  return view.term.revision === term && data.kornak !== undefined && !isMarked;
}

function isSyncStandbyOf(view: ClusterView, leader: string, me: string): boolean {
  const { leader: named, voters } = view.sync.value;
  return named !== undefined && containsName([named], leader) && containsName(voters, me);
}

/** The leader's synchronous_commit makes commits wait for a standby. */
function doCommitsWait({ kornak }: MemberData): boolean {
  return waitsForStandby(kornak?.synchronousCommit);
}

/** There are no automatic elections in maintenance mode, and the leader of a standby cluster has no commits to block. */
export function hasAutomaticElections({ paused, config }: Context): boolean {
  return !paused && config.standbyCluster === undefined;
}

/** The leader, if this member is one of the synchronous standbys that may revoke its term. Otherwise only its lease decides. */
export function revocableLeader(ctx: Context): Revocable | undefined {
  const { view, leader, me } = ctx;
  if (view === undefined || leader === undefined || leader.name === me || ctx.held !== undefined) return undefined;
  const data = memberOf(ctx, leader.name)?.data;
  if (data === undefined || !hasAutomaticElections(ctx) || !isSyncStandbyOf(view, leader.name, me)) return undefined;
  // I1: votes stop only commits that wait for these standbys. If commits did not, the leader would go on acknowledging
  // them beside its successor.
  const isEligible = isGuarded(view, leader, data) && canAllStandbysVote(view) && doCommitsWait(data);
  return isEligible ? { view, leader, data } : undefined;
}

/** The leader whose signs of life to monitor. A brief etcd outage does not change it. */
export function leaderToWatch(ctx: Context): LeaderToWatch | 'as before' | undefined {
  if (ctx.view === undefined) return 'as before';
  const it = revocableLeader(ctx);
  const postgres = upstreamOf(it?.data.connUrl);
  if (it?.leader.leaseId === undefined || it.data.apiUrl === undefined || postgres === undefined) return undefined;
  const { name, term, leaseId } = it.leader;
  return { name, term, leaseId, apiUrl: it.data.apiUrl, postgres };
}

/** Whether this leader's synchronous standbys may revoke its term, so that they need evidence that it is alive. */
export function isRevocable({ view, held, paused, me }: Context): boolean {
  if (view === undefined || held === undefined || paused) return false;
  const { leader, voters } = view.sync.value;
  return (
    leader === me && view.members.some(({ name, data }) => containsName(voters, name) && data.kornak !== undefined)
  );
}
