// How far a requested switchover or failover has come, as far as the keys in etcd show.
import { API_ERRORS } from '../../errors/api.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import type { Problem } from '../../errors/problem.ts';
import { leaderMember } from '../layout/decode-cluster.ts';
import type { ClusterView, FailoverRequest } from '../model/cluster.ts';
import { siteNames, siteOf } from '../model/sites.ts';
import { isNeverLeader } from '../model/tags.ts';
import { durationText } from '../model/units.ts';
import { blocksCommits, runningMembers } from '../topology/possible-standby.ts';

export type LeaderAction = 'switchover' | 'failover';

export type LeaderChangeStage =
  | { readonly kind: 'waiting'; readonly phase: string; readonly waiting_for: string }
  /** `lacksStandby`: until a standby connects, its commits block in strict mode, and otherwise have one copy. */
  | { readonly kind: 'promoted'; readonly leader: string; readonly lacksStandby?: true }
  | { readonly kind: 'dropped' };

/** How long a change is followed. A slower one is not cancelled, but its outcome is reported as unknown. */
export const LEADER_CHANGE_MS = 600_000;

/** `previous` was the leader at the time of the request. The view must be from after the request was written. */
export function leaderChangeStage(view: ClusterView, previous: string | undefined): LeaderChangeStage {
  const leader = view.leader?.name;
  if (leader === previous && view.failover.value === undefined) return { kind: 'dropped' };
  if (leader === undefined)
    return { kind: 'waiting', phase: 'election', waiting_for: 'a member to acquire the leader lock' };
  if (leader === previous)
    return { kind: 'waiting', phase: 'handover', waiting_for: `${leader} to release the leader lock` };
  const { state, role = '' } = leaderMember(view)?.data ?? {};
  return state === 'running' && ['primary', 'standby_leader'].includes(role)
    ? { kind: 'promoted', leader }
    : promoting(leader);
}

export function promoting(leader: string): LeaderChangeStage {
  return { kind: 'waiting', phase: 'promotion', waiting_for: `${leader} to accept writes` };
}

export function switchoverDetail(request: FailoverRequest): string {
  const target = targetText(request);
  return `from ${request.leader}${target === undefined ? '' : ` to ${target}`}`;
}

export function targetText({ candidate, site }: FailoverRequest): string | undefined {
  return candidate ?? (site === undefined ? undefined : `site ${site}`);
}

/** Why the leader cannot move to the requested site. Undefined if it can, or if the request names none. */
export function siteProblem(view: ClusterView, { site, candidate }: FailoverRequest): Problem | undefined {
  if (site === undefined) return undefined;
  const { members, leader, config } = view;
  // Such a leader may run a version that ignores the site and chooses any member.
  if (leader !== undefined && siteOf(members, leader.name) === undefined)
    return API_ERRORS.leaderWithoutSite({ leader: leader.name });
  const able = members.filter(({ name, data }) => name !== leader?.name && !isNeverLeader(data.tags));
  const sites = siteNames(able.map(({ data }) => data));
  if (!sites.includes(site)) return API_ERRORS.noCandidateInSite({ site, sites: sites.join(', ') || 'none' });
  if (candidate !== undefined && siteOf(members, candidate) !== site)
    return API_ERRORS.candidateNotInSite({ candidate, site });
  const inSite = able.filter(({ data }) => data.site === site);
  const isBlocked = inSite.every((member) => blocksCommits(member, runningMembers(view), config.value));
  return isBlocked ? API_ERRORS.noStandbyForSite({ site }) : undefined;
}

export function droppedProblem(action: LeaderAction): Problem {
  return CTL_ERRORS.leaderUnchanged({ action, detail: 'the cluster dropped the request' });
}

export function unconfirmedProblem(action: LeaderAction, awaited: string): Problem {
  return CTL_ERRORS.leaderUnconfirmed({ action, duration: durationText(LEADER_CHANGE_MS), awaited });
}

/** The kind of the event that a leader records when it stops without holding all of PgBouncer's clients. */
export const HOLD_INCOMPLETE = 'routing.hold_incomplete';
