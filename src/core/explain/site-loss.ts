// What would happen if one site were lost now.
import { containsName } from '../election/sync-set.ts';
import { holdingSetting } from '../model/alone.ts';
import type { ClusterView, Member } from '../model/cluster.ts';
import { siteNames } from '../model/sites.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import { waitsForStandby } from '../model/waiting-commits.ts';
import { blocksCommits } from '../topology/possible-standby.ts';
import { contenders } from './candidates.ts';

export interface EtcdPlacement {
  /** The number of voting members. */
  readonly size: number;
  /** One entry for each member that is not known to be down. Undefined if its site is unknown. */
  readonly sites: readonly (string | undefined)[];
}

/** In the format of `kornakctl doctor --json`. */
export interface SiteLoss {
  readonly site: string;
  readonly members: readonly string[];
  /** Null if that depends on etcd members whose site is unknown. The other fields then assume that it does. */
  readonly etcd_keeps_majority: boolean | null;
  /** The primary afterwards, if there is one. */
  readonly primary: string | null;
  readonly accepts_writes: boolean;
  /** Some acknowledged commits may exist only in this site. */
  readonly may_lose_commits: boolean;
  /** What happens to the primary role, in words. */
  readonly outcome: string;
}

interface Scenario {
  readonly view: ClusterView;
  readonly config: DynamicConfig;
  readonly leader: Member;
  /** The running members that are known to be in other sites. */
  readonly survivors: readonly Member[];
  readonly hasEtcd: boolean;
}

interface Succession {
  readonly primary?: Member;
  readonly text: string;
}

export function keepsMajority({ size, sites }: EtcdPlacement, lost: string): boolean | null {
  const others = sites.filter((site) => site !== lost);
  if (2 * others.length <= size) return false;
  return 2 * others.filter((site) => site !== undefined).length > size ? true : null;
}

/** Whether every set of standbys that can acknowledge a commit includes one of `members`. They are then also enough for an election. */
export function haveEveryCommit(members: readonly Member[], { sync: { value } }: ClusterView): boolean {
  return members.filter(({ name }) => containsName(value.voters, name)).length > value.quorum;
}

/** Empty unless the cluster has a leader with a site. */
export function siteLosses(view: ClusterView, etcd: EtcdPlacement | undefined): readonly SiteLoss[] {
  const config = view.config.value;
  const leader = view.members.find(({ name }) => name === view.leader?.name);
  if (config === undefined || leader?.data.site === undefined) return [];
  const placed = [...view.members.map(({ data }) => data), ...(etcd?.sites ?? []).map((site) => ({ site }))];
  return siteNames(placed).map((site) => {
    const outside = view.members.filter(({ data }) => data.site !== undefined && data.site !== site);
    const majority = etcd === undefined ? null : keepsMajority(etcd, site);
    const survivors = outside.filter(({ data }) => data.state === 'running');
    const scenario = { view, config, leader, survivors, hasEtcd: majority !== false };
    const hasLeader = leader.data.site === site;
    const { primary, text } = hasLeader ? withoutLeader(scenario) : withLeader(scenario);
    const isBlocked = primary !== undefined && blocksCommits(primary, survivors, config);
    return {
      site,
      members: view.members.filter(({ data }) => data.site === site).map(({ name }) => name),
      etcd_keeps_majority: majority,
      primary: primary?.name ?? null,
      accepts_writes: primary !== undefined && !isBlocked,
      may_lose_commits: hasLeader && mayLoseCommits(outside, scenario),
      outcome: isBlocked ? `${text}, but ${holdingSetting(config)} blocks commits` : text,
    };
  });
}

/** A standby cluster has no commits of its own. Patroni does not publish `synchronous_commit`. */
function mayLoseCommits(outside: readonly Member[], { view, config, leader }: Scenario): boolean {
  if (config.standbyCluster !== undefined) return false;
  return !waitsForStandby(leader.data.kornak?.synchronousCommit ?? 'on') || !haveEveryCommit(outside, view);
}

function withLeader({ view, config, leader, survivors, hasEtcd }: Scenario): Succession {
  if (hasEtcd || config.paused) return { primary: leader, text: `${leader.name} stays the leader` };
  return config.failsafeMode && survivors.length === view.members.length
    ? { primary: leader, text: `${leader.name} stays the leader in failsafe mode` }
    : { text: `${leader.name} is demoted, and no member takes over` };
}

function withoutLeader({ view, config, survivors, hasEtcd }: Scenario): Succession {
  if (!hasEtcd) return { text: 'no member takes over without etcd' };
  if (config.paused) return { text: 'no member takes over in maintenance mode' };
  if (view.sync.value.leader !== undefined && !haveEveryCommit(survivors, view))
    return { text: 'no member takes over, because too few synchronous standbys are in other sites' };
  const [best] = contenders({
    view: { ...view, members: survivors.map((member) => withCurrentPosition(member, view)), votes: [] },
    peers: new Map(),
    maximumLagBytes: config.maximumLagOnFailoverBytes,
    checkTimeline: config.checkTimeline,
  });
  const primary = survivors.find(({ name }) => name === best?.name && best.rank !== undefined);
  if (primary !== undefined) return { primary, text: `${primary.name} takes over` };
  return { text: `no member takes over${best === undefined ? '' : ` (${best.name}: ${best.bars[0]})`}` };
}

/** Positions in etcd are several seconds apart, so they cannot show that a streaming replica lags. */
function withCurrentPosition(member: Member, { status: { optime } }: ClusterView): Member {
  const { data } = member;
  if (data.replicationState !== 'streaming' || optime === undefined) return member;
  return { ...member, data: { ...data, xlogLocation: optime } };
}
