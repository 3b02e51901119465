// The alerts that follow from the members' keys in etcd.
import { slotNameOf } from '../../../core/layout/slot-name.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { sizeText } from '../../../core/model/units.ts';
import { flagOf } from '../../../core/model/tags.ts';
import { mayDelayReplay } from '../../monitor/thresholds.ts';
import type { KnownMember } from '../ledger/ledger.ts';
import { clusterVerdict, combined, UNKNOWN, type Verdict, verdictOn } from './finding.ts';

/** A member that is still being created has never been up. */
const NOT_DOWN: ReadonlySet<string> = new Set([
  'running',
  'creating replica',
  'initializing new cluster',
  'running custom bootstrap script',
  'starting after custom bootstrap',
]);

export function isInitialized({ initialize }: ClusterView): boolean {
  return (initialize.value ?? '') !== '';
}

export function membersVerdict(view: ClusterView, roster: readonly KnownMember[], lagBytesMax: number): Verdict {
  if (!isInitialized(view)) return UNKNOWN;
  const missing = missingMembers(view, roster);
  const isForgotten = ({ name, data }: Member): boolean =>
    data.state !== 'running' && roster.some((known) => known.name === name && known.isForgotten);
  const members = view.members.filter((member) => !isForgotten(member));
  const present = members.map(({ name }) => name);
  const removed: Verdict = {
    findings: [],
    covers: ({ member }) => member !== '' && !present.includes(member) && !missing.includes(member),
  };
  const verdict = combined([
    removed,
    ...missing.map((member) =>
      verdictOn({ alert: 'member_down', member }, `${member} is no longer registered in etcd`),
    ),
    ...members.flatMap((member) => [stateVerdict(member), lagVerdict(member, view, BigInt(lagBytesMax))]),
    syncVerdict(view),
  ]);
  return withRestoreNote(verdict, view);
}

/** A restore stops and rebuilds every member. The alerts still fire, because it may have got stuck. */
function withRestoreNote(verdict: Verdict, { restore, members }: ClusterView): Verdict {
  const run = restore?.value?.run;
  if (run === undefined || run.phase === 'preparing') return verdict;
  // The record outlasts a member that died during its restore.
  if (!members.some(({ name }) => name === run.member)) return verdict;
  const note = `${run.member} is restoring the cluster, which restarts every member`;
  return { ...verdict, findings: verdict.findings.map((each) => ({ ...each, summary: `${each.summary} (${note})` })) };
}

/** The key of a dead member expires. The leader keeps its slot for a while, which names members that the roster lacks. */
export function missingMembers({ members, status }: ClusterView, roster: readonly KnownMember[]): readonly string[] {
  const absent = roster.filter(({ name }) => !members.some((member) => slotNameOf(member.name) === slotNameOf(name)));
  const knownSlots = new Set([...members, ...roster].map(({ name }) => slotNameOf(name)));
  return [
    ...absent.filter(({ isForgotten }) => !isForgotten).map(({ name }) => name),
    ...status.retainSlots.filter((slot) => !knownSlots.has(slot)),
  ];
}

function stateVerdict({ name, data: { state } }: Member): Verdict {
  const summary = NOT_DOWN.has(state) ? undefined : `PostgreSQL on ${name} is not running; its state is "${state}"`;
  return verdictOn({ alert: 'member_down', member: name }, summary);
}

function lagVerdict({ name, data }: Member, view: ClusterView, bytesMax: bigint): Verdict {
  const { leader, status } = view;
  const subject = { alert: 'replica_lagging', member: name } as const;
  if (!shouldStream(name, data, view)) return verdictOn(subject, undefined);
  if (leader === undefined || data.state !== 'running') return UNKNOWN;
  const stalled = notStreaming(data);
  if (stalled !== undefined) return verdictOn(subject, `${name} ${stalled}`);
  if (leader.name === name) return verdictOn(subject, undefined);
  const position = relevantPosition(data);
  if (position === undefined || status.optime === undefined) return UNKNOWN;
  const lag = status.optime - position;
  const summary = `${name} is ${sizeText(lag)} behind ${leader.name} (threshold ${sizeText(bytesMax)})`;
  return verdictOn(subject, lag > bytesMax ? summary : undefined);
}

/** A standby leader without a `host` gets its WAL only from an archive, as a member that is tagged `nostream` does. */
function shouldStream(name: string, { role, tags }: Member['data'], { leader, config }: ClusterView): boolean {
  if (flagOf(tags?.['nostream']) === true) return false;
  if (leader?.name !== name) return true;
  return role === 'standby_leader' && config.value?.standbyCluster?.host !== undefined;
}

/** Older Patroni versions do not publish a replication state. */
function notStreaming({ replicationState, kornak }: Member['data']): string | undefined {
  if (replicationState === 'streaming' || (kornak ?? replicationState) === undefined) return undefined;
  return `is not streaming WAL${kornak?.healing === undefined ? '' : `: ${kornak.healing.why}`}`;
}

function relevantPosition({ tags, receiveLsn, replayLsn, xlogLocation }: Member['data']): bigint | undefined {
  return (mayDelayReplay(tags) ? receiveLsn : replayLsn) ?? xlogLocation;
}

function syncVerdict({ config: { value: config }, leader, sync, members }: ClusterView): Verdict {
  if (config?.synchronousMode === 'off') return clusterVerdict('sync_degraded', undefined);
  if (config === undefined || leader === undefined) return UNKNOWN;
  const { voters, quorum } = sync.value;
  // Strict mode keeps the name of a dead or disconnected standby in /sync.
  const streaming = members
    .filter(({ name }) => voters.some((voter) => voter.toLowerCase() === name.toLowerCase()))
    .filter(({ data }) => data.state === 'running' && notStreaming(data) === undefined);
  const count = Math.min(streaming.length, Math.max(0, voters.length - quorum));
  if (count >= config.synchronousNodeCount) return clusterVerdict('sync_degraded', undefined);
  const effect = config.synchronousModeStrict ? 'commits are blocked' : 'commits are stored only on the primary';
  const summary = `${leader.name} has ${count} of ${config.synchronousNodeCount} synchronous standbys`;
  return clusterVerdict('sync_degraded', count === 0 ? `${summary}; ${effect}` : summary);
}
