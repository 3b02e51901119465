// Why a cluster has no primary and what ends the outage, as far as the keys in etcd show. Used by the log and by kornakctl.
import { type Contender, contenders } from '../election/contenders.ts';
import { reindexBar } from '../election/reindex-bar.ts';
import { concernText, lacksWatchdog } from '../model/fitness.ts';
import { holdsEverything } from '../election/remembered.ts';
import { unguardedLeaderOf } from '../election/unguarded.ts';
import { containsName, syncSetOf } from '../election/sync-set.ts';
import { unlistedBar } from '../election/unlisted.ts';
import type { ClusterView, MemberData } from '../model/cluster.ts';
import { comparePositions } from '../model/lsn.ts';
import { predatesRestore, stoppedProblem, unfinishedRestore } from '../model/restore.ts';
import { isNeverLeader } from '../model/tags.ts';
import { decodeDynamicConfig } from '../settings/dynamic-config.ts';
import { reportsLostData } from './recovery-plan.ts';

export interface NoPrimary {
  readonly reason: string;
  /** What to do, with the command. */
  readonly hint: string;
}

const RECOVER = 'run "kornakctl recover --plan" to compare the members';

/** Undefined if the cluster has a primary or a standby leader, or if etcd knows no such cluster. */
export function whyNoPrimary(view: ClusterView): NoPrimary | undefined {
  if (view.leader !== undefined) return withLeader(view, view.leader.name);
  if (view.initialize.value === undefined && view.members.length === 0) return undefined;
  const { maximumLagOnFailoverBytes: maximumLagBytes, checkTimeline } =
    view.config.value ?? decodeDynamicConfig({}).config;
  const field = contenders({ view, peers: new Map(), maximumLagBytes, checkTimeline });
  const best = bestOf(view, field);
  const name = best?.name ?? mostAdvanced(view, field);
  return (
    restoring(view) ??
    uninitialized(view, name) ??
    suspended(view, name) ??
    (best ? waiting(view, best) : (awaitingRebuild(view, field) ?? noCandidate(view, field, name)))
  );
}

/** The ranks know of a missing watchdog only from a status request, and none is made here. */
function bestOf(view: ClusterView, field: readonly Contender[]): Contender | undefined {
  const ranked = field.filter(({ rank }) => rank !== undefined);
  return ranked.find(({ name }) => !lacksWatchdog(keyOf(view, name))) ?? ranked[0];
}

function keyOf({ members }: ClusterView, name: string): MemberData | undefined {
  return members.find((member) => member.name === name)?.data;
}

function failover(name: string | undefined): string {
  return `run "kornakctl failover --candidate ${name ?? 'NAME'}"`;
}

function withLeader({ members }: ClusterView, leader: string): NoPrimary | undefined {
  const data = members.find(({ name }) => name === leader)?.data;
  if (data === undefined || (data.state === 'running' && ['primary', 'standby_leader'].includes(data.role)))
    return undefined;
  const state = data.state === 'running' ? 'it is not serving as a primary yet' : `its state is "${data.state}"`;
  const mistake = ignoresReloads(leader, data);
  if (mistake !== undefined) return mistake;
  if (data.kornak?.unfit === 'full')
    return {
      reason: `${leader} holds the leader lock, but ${state}, and its disk is full`,
      hint: 'enlarge the disk, or stop what fills it, run "kornakctl release-reserve", and free space; never delete files in pg_wal',
    };
  return {
    reason: `${leader} holds the leader lock, but ${state}`,
    hint: `if this lasts, run "kornakctl events" and read the PostgreSQL log on ${leader}; stopping its agent releases the lock`,
  };
}

function restoring(view: ClusterView): NoPrimary | undefined {
  const run = unfinishedRestore(view);
  if (run === undefined || run.phase === 'preparing') return undefined;
  const { message, hint } = stoppedProblem(run);
  return { reason: message, hint };
}

function uninitialized(
  { initialize, bootstrapper }: ClusterView,
  candidate: string | undefined,
): NoPrimary | undefined {
  if (initialize.value === '')
    return {
      reason: `${bootstrapper ?? 'a member'} is initializing it`,
      hint: 'run "kornakctl events" to follow the progress',
    };
  if (initialize.value !== undefined || candidate !== undefined) return undefined;
  return {
    reason: 'it has not been initialized',
    hint: 'run "kornakctl bootstrap", unless a member with data is still to be started',
  };
}

/** Maintenance mode, or what it left behind, keeps the election from taking place. */
function suspended(view: ClusterView, candidate: string | undefined): NoPrimary | undefined {
  const unguarded = unguardedLeaderOf(view)?.name;
  if (unguarded !== undefined)
    return {
      reason: `${unguarded} lost the leader lock in maintenance mode, and its PostgreSQL may still be running unguarded`,
      hint: `start the agent of ${unguarded}, or make sure that its PostgreSQL is stopped and ${failover(candidate)}`,
    };
  if (view.config.value?.paused !== true) return undefined;
  return {
    reason: 'it is in maintenance mode, where no replica is promoted automatically',
    hint: `run "kornakctl resume", or ${failover(candidate)}`,
  };
}

/** A member without a valid version of /config shows the tag `nofailover`. */
function rejectedConfig({ config, members, nonsense }: ClusterView): NoPrimary | undefined {
  const mistake = nonsense.find(({ key }) => key.endsWith('/config'));
  if (mistake === undefined || config.raw === undefined || !members.some(({ data }) => isNeverLeader(data.tags)))
    return undefined;
  return {
    reason: `/config is invalid (${mistake.why}), and a member without a valid earlier version may not be promoted`,
    hint: 'correct it with "kornakctl edit-config"',
  };
}

/** The member that loses least if an operator overrides the rules. Undefined if even a manual failover has no candidate. */
function mostAdvanced(view: ClusterView, field: readonly Contender[]): string | undefined {
  const possible = field.flatMap(({ name, position }) => {
    const data = keyOf(view, name);
    const isPossible = data?.state === 'running' && !isNeverLeader(data.tags) && unlistedBar(view, name) === undefined;
    return isPossible && position !== undefined && !predatesRestore(view, position.timeline)
      ? [{ name, position }]
      : [];
  });
  return possible.toSorted((a, b) => comparePositions(b.position, a.position))[0]?.name;
}

/** Only the rebuild keeps a member from leading. Notifications show the reason alone, so it includes the command. */
function awaitingRebuild(view: ClusterView, field: readonly Contender[]): NoPrimary | undefined {
  const gated = field.filter(
    ({ name, bars }) => bars.length === 1 && reindexBar(view, name, keyOf(view, name)) !== undefined,
  );
  const name = mostAdvanced(view, gated);
  if (name === undefined) return undefined;
  const isSafe = view.sync.value.quorum === 0 && containsName(syncSetOf(view), name);
  return {
    reason: `${name} has another collation library, and takes over only if you ${failover(name)} (${concernText(keyOf(view, name), 'reindex')})`,
    hint: `start ${view.term.value?.name ?? 'the last leader'}, or ${failover(name)}${isSafe ? '' : ' to accept possible data loss'}; applications then wait until the indexes are rebuilt`,
  };
}

function noCandidate(view: ClusterView, field: readonly Contender[], fallback: string | undefined): NoPrimary {
  const start = `start ${view.term.value?.name ?? 'the last leader'}`;
  if (field.length === 0)
    return { reason: 'no agent is running', hint: `${start} and the other members, then ${RECOVER}` };
  const rejected = rejectedConfig(view);
  if (rejected !== undefined) return rejected;
  const bars = field.map(({ name, bars: [first] }) => `${name}: ${first}`);
  const reason = `no member may be promoted (${bars.join('; ')})`;
  if (fallback !== undefined && reportsLostData(fallback, view))
    return { reason, hint: `start the other members, or ${RECOVER}` };
  return {
    reason,
    hint: `${start}, or ${fallback === undefined ? RECOVER : `${failover(fallback)} to accept possible data loss`}`,
  };
}

function ignoresReloads(name: string, data: MemberData | undefined): NoPrimary | undefined {
  const mistake = concernText(data, 'reload');
  if (mistake === undefined) return undefined;
  return {
    reason: `${name} can neither vote nor be promoted, because PostgreSQL ignores every reload: ${mistake}`,
    hint: `correct that file on ${name}; its agent then continues by itself`,
  };
}

/** What the best candidate, or a member whose vote it may need, reports about itself. A manual failover would not help. */
function ownObstacle(view: ClusterView, best: string): NoPrimary | undefined {
  const voters = view.sync.value.quorum === 0 ? [] : syncSetOf(view);
  const needed = view.members.filter(({ name }) => name === best || containsName(voters, name));
  const [mistake] = needed.flatMap(({ name, data }) => ignoresReloads(name, data) ?? []);
  const lack = concernText(keyOf(view, best), 'watchdog');
  if (mistake !== undefined || lack === undefined) return mistake;
  return {
    reason: `${best} is the best candidate, but its required watchdog cannot be used: ${lack}`,
    hint: `repair the watchdog of ${best}, or set watchdog.mode to automatic in its file and run "kornakctl reload"`,
  };
}

/** There is a candidate, but it may be unable to take over, or members that may have more WAL could be missing. */
function waiting(view: ClusterView, { name, position }: Contender): NoPrimary {
  const running = view.members.filter(({ data }) => data.state === 'running').map((member) => member.name);
  const syncSet = syncSetOf(view);
  const absent = syncSet.filter((each) => !containsName(running, each));
  const needed = view.sync.value.quorum + 1;
  if (absent.length > 0 && syncSet.length - absent.length < needed)
    return {
      reason: `${needed} of the synchronous members ${syncSet.join(', ')} must be running to elect one`,
      hint: `start ${absent.join(' or ')}; meanwhile, ${RECOVER}`,
    };
  const obstacle = ownObstacle(view, name);
  if (obstacle !== undefined) return obstacle;
  const last = view.term.value?.name;
  const hasAll = syncSet.length > 0 || (position !== undefined && holdsEverything(view, position));
  if (!hasAll && last !== undefined && !running.includes(last))
    return {
      reason: `the last leader, ${last}, is down and may have WAL that ${name} lacks`,
      hint: `if no replica takes over, start ${last}, or ${failover(name)} to accept possible data loss`,
    };
  return {
    reason: `${name} is the best candidate and has not taken over yet`,
    hint: `if this lasts, ${failover(name)}`,
  };
}
