import type { ClusterView, Member, Tags } from '../model/cluster.ts';
import { LSN_ZERO, maxLsn, type WalPosition } from '../model/lsn.ts';
import type { PeerStatus } from '../model/observation.ts';
import { predatesRestore } from '../model/restore.ts';
import type { Readiness } from '../model/readiness.ts';
import { known, type Seen } from '../model/seen.ts';
import { failoverPriority, neverLeaderBecause } from '../model/tags.ts';
import { electionOrder, type Placement, placementOf, type Ranked } from './order.ts';
import { bytesBehind, clusterTimeline, isOnOldTimeline } from './remembered.ts';
import { containsName, currentVotes, syncSetOf } from './sync-set.ts';
import { unlistedBar } from './unlisted.ts';
import { WAL_PROBLEMS } from '../model/wal-report.ts';
import { type FitnessRank, fitnessRank, isLessFit, whyUnfit } from '../model/fitness.ts';
import { reindexBar } from './reindex-bar.ts';

/** The input for ranking the members. */
export interface RaceInput {
  readonly view: ClusterView;
  readonly peers: ReadonlyMap<string, Seen<PeerStatus>>;
  readonly maximumLagBytes: number;
  readonly checkTimeline: boolean;
  /** The calling member's own state, which is newer than its member key. */
  readonly self?: { readonly name: string; readonly tags: Tags; readonly position: WalPosition | undefined };
}

/** A member as a candidate. Its site comes from its member key. */
export interface Contender extends Placement {
  readonly name: string;
  /** The end of its WAL, if known. */
  readonly position: WalPosition | undefined;
  /**
   * The source of `position`: a binding vote (`pledge`), a status request (`probe`), or the member key (`told`), up to
   * `loop_wait` old.
   */
  readonly source: 'itself' | 'pledge' | 'probe' | 'told' | 'nothing';
  readonly priority: number;
  /** From its member key, also for the calling member, so that all members compute one order. */
  readonly fitness?: FitnessRank | undefined;
  /** From its vote. */
  readonly readiness?: Readiness | undefined;
  /** It is in /sync, whose members together have every acknowledged commit. */
  readonly isVoter: boolean;
  /** Its lag behind the last leader position in etcd, if known. */
  readonly behindBytes: bigint | undefined;
  /** A Patroni member cannot vote. */
  readonly canVote: boolean;
  /** It was seen running as primary. */
  readonly isPrimary: boolean;
  /** The reasons why it may not lead. Empty if it may. */
  readonly bars: readonly string[];
  /** 1 is the best candidate. Undefined if it may not lead. */
  readonly rank: number | undefined;
}

/** Every member in etcd, best first. Members that may not lead come last. */
export function contenders(input: RaceInput): readonly Contender[] {
  const { members } = input.view;
  // A vote is attached to its owner's lease, so the owner is alive even if its member key has not been re-created yet.
  const names = new Set([...members, ...currentVotes(input.view)].map(({ name }) => name));
  if (input.self !== undefined) names.add(input.self.name);
  const all = [...names].map((name) => unranked(name, input));
  const fit = bestFirst(all.filter((each) => each.bars.length === 0));
  const unfit = bestFirst(all.filter((each) => each.bars.length > 0));
  return [...fit.map((each, index) => ({ ...each, rank: index + 1 })), ...unfit];
}

const NOWHERE: WalPosition = { timeline: 0, lsn: LSN_ZERO };

function asRanked(contender: Contender): Ranked {
  return { ...contender, position: contender.position ?? NOWHERE };
}

function bestFirst(field: readonly Contender[]): readonly Contender[] {
  const order = electionOrder(field.map((each) => asRanked(each)));
  return field.toSorted((a, b) => order(asRanked(a), asRanked(b)));
}

interface Facts {
  readonly member: Member | undefined;
  readonly peer: PeerStatus | undefined;
  readonly tags: Tags | undefined;
  readonly isSelf: boolean;
}

function unranked(name: string, input: RaceInput): Contender {
  const { view, peers, self } = input;
  const member = view.members.find((each) => each.name === name);
  const answer = peers.get(name);
  const peer = answer === undefined ? undefined : known(answer);
  const isSelf = self?.name === name;
  const facts: Facts = { member, peer, tags: isSelf ? self.tags : tagsOf(member, peer), isSelf };
  const at = readablePart(positionOf(name, facts, input), facts);
  const behindBytes = at.position === undefined ? undefined : bytesBehind(view, at.position);
  return {
    name,
    ...at,
    priority: failoverPriority(facts.tags),
    fitness: fitnessRank(member?.data),
    ...placementOf(member?.data.site, view),
    isVoter: containsName(syncSetOf(view), name),
    behindBytes,
    canVote: isSelf || member?.data.kornak !== undefined,
    isPrimary: isRunningPrimary(peer),
    bars: barsOf(name, facts, { input, ...at, behindBytes, silence: silenceOf(answer) }),
    rank: undefined,
  };
}

type Placed = Pick<Contender, 'position' | 'source' | 'readiness'>;

/** A member with damaged WAL ranks by what it can read, whatever it has received. */
function readablePart(at: Placed, facts: Facts): Placed {
  const position = facts.member?.data.kornak?.wal?.end;
  return position === undefined || walBar(facts) === undefined ? at : { position, source: 'told' };
}

function walBar({ member, isSelf }: Facts): string | undefined {
  const state = isSelf ? undefined : member?.data.kornak?.wal?.state;
  return state && WAL_PROBLEMS[state];
}

function tagsOf(member: Member | undefined, peer: PeerStatus | undefined): Tags | undefined {
  return peer?.tags ?? member?.data.tags;
}

function isRunningPrimary(peer: PeerStatus | undefined): boolean {
  return peer?.role === 'primary' && peer.state === 'running';
}

function silenceOf(answer: Seen<PeerStatus> | undefined): string | undefined {
  return answer?.kind === 'unknown' ? answer.why : undefined;
}

function positionOf(name: string, { member, peer, isSelf }: Facts, { view, self }: RaceInput): Placed {
  if (isSelf && self?.position !== undefined) return { position: self.position, source: 'itself' };
  const vote = currentVotes(view).find((each) => each.name === name);
  if (vote !== undefined) return { position: vote.position, source: 'pledge', readiness: vote.readiness };
  const probed = peer === undefined ? undefined : probedPosition(peer);
  if (probed !== undefined) return { position: probed, source: 'probe' };
  const { timeline, xlogLocation } = member?.data ?? {};
  if (timeline === undefined || xlogLocation === undefined) return { position: undefined, source: 'nothing' };
  return { position: { timeline, lsn: xlogLocation }, source: 'told' };
}

/** The WAL position in a member's status. Undefined without both a timeline and an LSN. */
export function probedPosition({ timeline, location, receivedLsn, replayedLsn }: PeerStatus): WalPosition | undefined {
  const lsn = location ?? (receivedLsn === undefined ? replayedLsn : maxLsn(receivedLsn, replayedLsn ?? receivedLsn));
  return timeline === undefined || timeline === 0 || lsn === undefined || lsn === 0n ? undefined : { timeline, lsn };
}

interface Judged extends Pick<Contender, 'position' | 'source'> {
  readonly input: RaceInput;
  readonly behindBytes: bigint | undefined;
  readonly silence: string | undefined;
}

function barsOf(name: string, facts: Facts, judged: Judged): readonly string[] {
  const { input, position } = judged;
  const isAskedFor = input.view.failover.value?.candidate === name;
  const bars = [
    neverLeaderBecause(facts.tags),
    walBar(facts),
    watchdogBar(facts),
    unfitBar(facts, input),
    reindexBar(input.view, name, facts.member?.data),
    stateBar(facts, judged),
  ];
  if (position === undefined) bars.push('its WAL position is unknown');
  else if (predatesRestore(input.view, position.timeline)) bars.push('its data predates the last restore');
  else if (input.checkTimeline && isOnOldTimeline(name, input.view, position.timeline))
    bars.push(`on timeline ${position.timeline} while the cluster is on timeline ${clusterTimeline(input.view)}`);
  if (!isAskedFor) bars.push(lossBar(name, judged));
  bars.push(unlistedBar(input.view, name));
  return bars.filter((bar) => bar !== undefined);
}

function watchdogBar({ peer }: Facts): string | undefined {
  return peer?.watchdogFailed === true ? 'its watchdog does not work' : undefined;
}

/** The member reports this itself, so that others do not wait for it as a better candidate. */
function unfitBar({ member }: Facts, { view, self }: RaceInput): string | undefined {
  const own = view.members.find(({ name }) => name === self?.name)?.data;
  return isLessFit(member?.data, own) ? `reports that it is unfit to lead: ${whyUnfit(member?.data)}` : undefined;
}

/** A current vote outweighs a failed status request. */
function stateBar({ member, peer, isSelf }: Facts, { source, silence }: Judged): string | undefined {
  if (isSelf || source === 'pledge') return undefined;
  if (silence !== undefined) return `does not answer: ${silence}`;
  const state = peer?.state ?? member?.data.state ?? 'unknown';
  return state === 'running' ? undefined : `its state is ${state}`;
}

/** A new leader must not lose more data than the configuration allows. */
function lossBar(name: string, { input, behindBytes }: Judged): string | undefined {
  const syncSet = syncSetOf(input.view);
  if (syncSet.length > 0)
    return containsName(syncSet, name) ? undefined : `not one of the synchronous members (${syncSet.join(', ')})`;
  if (behindBytes === undefined || behindBytes <= BigInt(input.maximumLagBytes)) return undefined;
  return `${behindBytes} bytes behind the leader's last known position, which exceeds maximum_lag_on_failover`;
}
