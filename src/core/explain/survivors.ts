// The election that `setup recover` holds without agents, and what continuing from its winner loses.
import { RECOVER_ERRORS } from '../../errors/features/recover.ts';
import type { Problem } from '../../errors/problem.ts';
import { compareRanked, type Ranked } from '../election/order.ts';
import { containsName, syncSetOf } from '../election/sync-set.ts';
import { confirmedPosition, highest, lacksRecord } from '../election/wal-evidence.ts';
import type { ClusterView, Tags } from '../model/cluster.ts';
import { type Lsn, lsnToText, positionToText, type WalPosition } from '../model/lsn.ts';
import { predatesRestore } from '../model/restore.ts';
import { isSameSite } from '../model/sites.ts';
import { failoverPriority, isNeverLeader } from '../model/tags.ts';
import type { ReadableWal } from '../model/wal-report.ts';

export interface ReadableData {
  readonly systemId: string;
  readonly position: ReadableWal;
  /** Where that timeline began, if known. Two promotions can have used one number. */
  readonly fork: Lsn | undefined;
  /** Its pages may have changes up to here, so a restart needs the WAL up to here. */
  readonly applied: WalPosition;
  /** What it had received while it ran as a standby. */
  readonly received?: WalPosition | undefined;
  readonly wasPrimary: boolean;
}

/** The data may be intact, and may be the newest. */
export interface UnreadableData {
  readonly systemId: string | undefined;
  readonly why: string;
}

interface Node {
  readonly name: string;
  readonly tags: Tags;
  readonly site?: string | undefined;
}

export type Candidate = Node & ReadableData;
export type Survivor = Candidate | (Node & UnreadableData);

/** The node to continue from. Returns a problem if that takes a guess, or if that node may not lead. */
export function chooseLeader(nodes: readonly Survivor[], view: ClusterView | undefined): Candidate | Problem {
  const clusterId = view?.initialize.value;
  const ours = nodes.filter(({ systemId }) => systemId === undefined || systemId === (clusterId ?? systemId));
  const unreadable = ours.find((node) => 'why' in node);
  if (unreadable !== undefined) return RECOVER_ERRORS.unreadable({ name: unreadable.name, detail: unreadable.why });
  const current = ours
    .filter((node) => 'position' in node)
    .filter(({ position, applied }) => !view || !predatesRestore(view, Math.max(position.timeline, applied.timeline)));
  const startable = current.filter(({ position, applied }) => !lacksRecord(position, applied));
  const [best] = startable.toSorted((a, b) => compareRanked(rankOf(a, view), rankOf(b, view)));
  const newer = current.find(({ applied }) => best === undefined || lacksRecord(best.position, applied));
  if (newer !== undefined) {
    const { name, position, applied } = newer;
    return RECOVER_ERRORS.walDamaged({ name, end: positionToText(position), applied: lsnToText(applied.lsn) });
  }
  if (best === undefined) return RECOVER_ERRORS.noData();
  const [reason] = current.flatMap((other) => conflictOf(best, other) ?? []);
  if (reason !== undefined) return RECOVER_ERRORS.notComparable({ reason });
  return isNeverLeader(best.tags) ? RECOVER_ERRORS.mayNotLead({ name: best.name }) : best;
}

/** The name breaks the last tie, so an empty one lets the former primary keep its role. */
function rankOf({ name, position, tags, site, wasPrimary }: Candidate, view: ClusterView | undefined): Ranked {
  const isLocal = isSameSite(site, view?.status.currentSite);
  return { name: wasPrimary ? '' : name, position, priority: failoverPriority(tags), isLocal };
}

function conflictOf(a: Candidate, b: Candidate): string | undefined {
  if (a.systemId !== b.systemId) return `${a.name} and ${b.name} have different system identifiers`;
  if (a.position.timeline !== b.position.timeline || (a.fork ?? b.fork) === (b.fork ?? a.fork)) return undefined;
  return `${a.name} and ${b.name} have different histories of timeline ${a.position.timeline}`;
}

/** The highest position that the node once had, if it can no longer read its WAL up to there. */
export function lostPosition(node: Candidate, view: ClusterView | undefined): WalPosition | undefined {
  const published = view?.last.value?.name === node.name ? view.last.value : undefined;
  const confirmed = view && containsName(syncSetOf(view), node.name) ? confirmedPosition(view) : undefined;
  const known = [node.applied, node.received, published, confirmed];
  return highest(known.filter((each) => each !== undefined && lacksRecord(node.position, each)));
}

/** Describes the WAL that the leader is known to lack. Undefined does not mean that it has everything. */
export function provenLoss(leader: Candidate, view: ClusterView | undefined): string | undefined {
  const ends = `The readable WAL of ${leader.name} ends at ${positionToText(leader.position)}`;
  const effect = 'The acknowledged commits after that end are lost, unless the WAL archive has them.';
  const confirmed = view && confirmedPosition(view);
  if (confirmed !== undefined && lacksRecord(leader.position, confirmed))
    return `${ends}, but the synchronous standbys had confirmed ${positionToText(confirmed)}. ${effect}`;
  const reached = lostPosition(leader, view);
  return reached && `${ends}, but it had reached ${positionToText(reached)}. ${effect}`;
}

/** For a leader without a proven loss. `absent` names the nodes that are lost, have no data, or have damaged WAL. */
export function possibleLoss(leader: Candidate, absent: readonly string[], view: ClusterView | undefined): string {
  if (absent.length === 0) return 'All nodes were compared, and none has newer WAL than the new leader.';
  const risk = `Acknowledged commits that only ${absent.join(' or ')} had are lost.`;
  if (view === undefined) return `${risk} No record is left of which nodes were the primary or synchronous.`;
  const role = survivingRole(absent, view);
  const last = view.last.value;
  if (role === undefined || leader.position.timeline < (last?.timeline ?? 0)) {
    const published = last === undefined ? '' : ` ${last.name} last published the position ${positionToText(last)}.`;
    const doubt =
      role === undefined && containsName(view.sync.value.voters, leader.name)
        ? `In quorum mode, a commit does not wait for every standby, so ${leader.name} may lack the latest commits.`
        : 'The surviving copy of etcd does not show that a survivor had them all.';
    return `${risk} ${doubt}${published}`;
  }
  const confirmed = confirmedPosition(view);
  return [
    `The surviving copy of etcd shows that ${role}.`,
    confirmed === undefined
      ? 'It has no confirmed position to check the WAL against.'
      : `The WAL of ${leader.name} reaches the last confirmed position, ${lsnToText(confirmed.lsn)}.`,
    'If that role held until the end and no later WAL is damaged,',
    'the new leader has every commit that was acknowledged synchronously.',
    'The copy is out of date if the survivors were cut off first,',
    'and what the other machines committed after that is lost.',
  ].join(' ');
}

function survivingRole(absent: readonly string[], { term, sync }: ClusterView): string | undefined {
  const primary = term.value?.name;
  if (primary !== undefined && !absent.includes(primary)) return `${primary} was the primary`;
  const voters = sync.value.voters.filter((name) => !containsName(absent, name));
  if (voters.length <= sync.value.quorum) return undefined;
  return `${voters.join(' and ')} ${voters.length === 1 ? 'was a synchronous standby' : 'were synchronous standbys'}`;
}
