// A leader change as a sequence of moments, each with the member and the clock that recorded it. Moments that no member
// recorded are left out, never guessed.
import type { AuditedRequest } from '../model/audit-entry.ts';
import { fieldOf } from '../layout/fields.ts';
import type { JsonRecord } from '../basics/json-record.ts';

/** An event as a member recorded it. Kinds and evidence that this version does not know are preserved. */
export interface StoredEvent {
  readonly kind: string;
  readonly member: string;
  readonly wallAt: string;
  readonly wallMs: number;
  readonly rule: string;
  readonly text: string;
  readonly evidence: JsonRecord;
  readonly code?: string | undefined;
  readonly hint?: string | undefined;
  readonly request?: AuditedRequest;
}

/**
 * `last seen`: the last sign of life from a leader that failed silently.
 * `fault`: the old leader acted on what ended its term, which may be a planned switchover. `suspected`: a synchronous
 * standby presumed the leader dead. `key gone`: the new leader saw that the leader lock was free. `writable`: its
 * PostgreSQL left recovery.
 */
export type LinkName = 'last seen' | 'fault' | 'suspected' | 'key gone' | 'key taken' | 'promote sent' | 'writable';

export interface Link {
  readonly name: LinkName;
  /** By the wall clock of `member`. */
  readonly wallMs: number;
  readonly member: string;
  readonly rule: string;
  readonly text: string;
  /** The time since the previous link, if any. Between two hosts it is only as accurate as their clocks. */
  readonly afterMs: number | undefined;
}

export interface FailoverChain {
  readonly leader: string;
  /** The previous leader, if recorded. */
  readonly previous: string | undefined;
  /** The new timeline. */
  readonly timeline: number | undefined;
  /** The change was a planned switchover: the link named `fault` is then its start, and not a failure. */
  readonly isSwitchover: boolean;
  readonly links: readonly Link[];
  /** From `last seen` until the election began. */
  readonly detectionMs: number | undefined;
  /** From the first to the last link. */
  readonly totalMs: number;
  readonly longest: { readonly from: LinkName; readonly to: LinkName; readonly ms: number } | undefined;
}

type Moment = Omit<Link, 'afterMs'>;

/** Events that the old leader records when it stops or is stopped. */
const FAULTS: ReadonlySet<string> = new Set([
  'switchover.started',
  'leader.released',
  'leader.lost',
  'postgres.crashed',
  'postgres.fenced',
  'postgres.unfenced',
  'postgres.demoted',
  'member.unfit',
]);

const ENDS_SWITCHOVER: ReadonlySet<string> = new Set([
  'switchover.refused',
  'switchover.cancelled',
  'leader.lost',
  'postgres.crashed',
  'postgres.fenced',
  'member.unfit',
]);

function momentOf(event: StoredEvent, name: LinkName, agoMs = 0): Moment {
  const { member, rule, text, wallMs } = event;
  return { name, wallMs: wallMs - agoMs, member, rule, text };
}

function numberIn(event: StoredEvent | undefined, name: string): number | undefined {
  const value = event === undefined ? undefined : fieldOf(event.evidence, name);
  return typeof value === 'number' && Number.isFinite(value) ? value : undefined;
}

export function failoverChain({ taken, story }: RoleChange): FailoverChain {
  const leader = taken.member;
  const promoted = story.find(({ kind, member }) => kind === 'postgres.promoted' && member === leader);
  const previous = previousOf(story, taken);
  const suspected = suspicionOf(story, taken);
  const gone = keyGone(story, taken);
  const detected = gone ?? suspected;
  const seen = detected && lastSeen(story, taken, detected);
  const moments = [
    ...[seen, faultOf(story, leader, previous)]
      .filter((each) => each !== undefined)
      .toSorted((a, b) => a.wallMs - b.wallMs),
    suspected,
    gone,
    keyTaken(taken, promoted),
    ...promotion(promoted),
  ].filter((moment) => moment !== undefined);
  const links = moments.map((moment, at) => ({ ...moment, afterMs: since(moment, moments[at - 1]) }));
  const first = links[0];
  const last = links.at(-1);
  return {
    leader,
    previous,
    timeline: numberIn(promoted, 'timeline'),
    isSwitchover: isSwitchover(story, leader),
    links,
    detectionMs: detected && since(detected, seen),
    totalMs: first === undefined || last === undefined ? 0 : last.wallMs - first.wallMs,
    longest: longestOf(links),
  };
}

/** False if no member recorded when the old leader stopped. The outage was then longer than the chain. */
export function isStartKnown({ links: [first] }: Pick<FailoverChain, 'links'>): boolean {
  return first?.name === 'last seen' || first?.name === 'fault';
}

function since({ wallMs }: Moment, before: Moment | undefined): number | undefined {
  return before === undefined ? undefined : wallMs - before.wallMs;
}

/** The old leader started a switchover and then released the leader lock, without a failure in between. */
function isSwitchover(story: readonly StoredEvent[], leader: string): boolean {
  const kinds = story.filter(({ member }) => member !== leader).map(({ kind }) => kind);
  const start = kinds.lastIndexOf('switchover.started');
  const after = kinds.slice(start + 1);
  return start >= 0 && after.includes('leader.released') && !after.some((kind) => ENDS_SWITCHOVER.has(kind));
}

/** An election of etcd extends a lease, so its last renewal may have been earlier than this says. */
function lastSeen(story: readonly StoredEvent[], taken: StoredEvent, detected: Moment): Moment | undefined {
  if (!isRevoked(taken) && fieldOf(taken.evidence, 'manner') !== 'expired') return undefined;
  const [kind, field, text] = isRevoked(taken)
    ? ['leader.suspected', 'silentMs', 'the last sign of life from the old leader']
    : ['leader.gone', 'leaseTtlMs', 'the last renewal of the leader lease'];
  const event = ofLeaderOrFirst(story, kind, taken);
  const agoMs = numberIn(event, field);
  if (event === undefined || !agoMs) return undefined;
  const { wallMs } = event.member === detected.member ? detected : event;
  return { ...momentOf(event, 'last seen'), wallMs: wallMs - agoMs, text };
}

/** A leader before the previous one records its faults late, when it returns. */
function faultOf(story: readonly StoredEvent[], leader: string, previous: string | undefined): Moment | undefined {
  const fault = story.find(({ kind, member }) => FAULTS.has(kind) && member !== leader && member === previous);
  return fault && momentOf(fault, 'fault');
}

/** A revoked leader lock was never free, so the suspicion marks the start instead. */
function isRevoked({ evidence }: StoredEvent): boolean {
  return fieldOf(evidence, 'manner') === 'revoked';
}

function suspicionOf(story: readonly StoredEvent[], taken: StoredEvent): Moment | undefined {
  const reported = ofLeaderOrFirst(story, 'leader.suspected', taken);
  const sinceMs = isRevoked(taken) ? numberIn(taken, 'vacantMs') : undefined;
  if (sinceMs === undefined) return reported && momentOf(reported, 'suspected');
  return byLeader(taken, reported, { name: 'suspected', agoMs: sinceMs, text: 'the leader is suspected' });
}

function keyGone(story: readonly StoredEvent[], taken: StoredEvent): Moment | undefined {
  if (isRevoked(taken)) return undefined;
  const reported = ofLeaderOrFirst(story, 'leader.gone', taken);
  const vacantMs = numberIn(taken, 'vacantMs');
  if (vacantMs === undefined) return reported && momentOf(reported, 'key gone');
  return byLeader(taken, reported, { name: 'key gone', agoMs: vacantMs, text: 'the leader lock is free' });
}

function ofLeaderOrFirst(story: readonly StoredEvent[], kind: string, taken: StoredEvent): StoredEvent | undefined {
  const all = story.filter((event) => event.kind === kind);
  // An earlier suspicion was withdrawn.
  return all.findLast(({ member }) => member === taken.member) ?? all[0];
}

/** Uses the new leader's clock, like all later links. */
function byLeader(
  taken: StoredEvent,
  reported: StoredEvent | undefined,
  { name, agoMs, text }: { readonly name: LinkName; readonly agoMs: number; readonly text: string },
): Moment {
  const own = momentOf(taken, name, agoMs);
  return reported?.member === taken.member ? { ...momentOf(reported, name), wallMs: own.wallMs } : { ...own, text };
}

/** `leader.acquired` records an attempt. Only the promotion event records when the leader lock was actually acquired. */
function keyTaken(taken: StoredEvent, promoted: StoredEvent | undefined): Moment {
  const agoMs = numberIn(promoted, 'keyAgoMs');
  const moment = momentOf(taken, 'key taken');
  return promoted === undefined || agoMs === undefined ? moment : { ...moment, wallMs: promoted.wallMs - agoMs };
}

function promotion(promoted: StoredEvent | undefined): readonly (Moment | undefined)[] {
  if (promoted === undefined) return [];
  const sentAgoMs = numberIn(promoted, 'sentAgoMs') ?? numberIn(promoted, 'tookMs');
  const sent = sentAgoMs === undefined ? undefined : momentOf(promoted, 'promote sent', sentAgoMs);
  return [
    sent && { ...sent, text: 'requested the promotion of PostgreSQL' },
    momentOf(promoted, 'writable', numberIn(promoted, 'openAgoMs')),
  ];
}

function previousOf(story: readonly StoredEvent[], taken: StoredEvent): string | undefined {
  const previous = fieldOf(taken.evidence, 'previous');
  if (typeof previous === 'string') return previous;
  return story.find(({ kind, member }) => FAULTS.has(kind) && member !== taken.member)?.member;
}

function longestOf(links: readonly Link[]): FailoverChain['longest'] {
  const steps = links.flatMap(({ name, afterMs }, at) => {
    const before = links[at - 1];
    return before === undefined || afterMs === undefined ? [] : [{ from: before.name, to: name, ms: afterMs }];
  });
  return steps.toSorted((a, b) => b.ms - a.ms)[0];
}

export interface RoleChange {
  /** The event in which the new leader acquired the leader lock. */
  readonly taken: StoredEvent;
  /** From its cause to the promotion, oldest first. */
  readonly story: readonly StoredEvent[];
}

/** Older events are considered unrelated, even allowing for clock differences between hosts. */
const STORY_MS = 600_000;
const STORY_EVENTS_MAX = 40;

/** Events that start a leader change. Anything before the first of them is unrelated. */
const CAUSES: ReadonlySet<string> = new Set([...FAULTS, 'leader.suspected', 'leader.gone', 'cluster.bootstrapped']);

/**
 * The last leader change and the events that led to it, if one is recorded. Several members may try to acquire the
 * leader lock, so `holder` names the one in the term record.
 */
export function lastRoleChange(events: readonly StoredEvent[], holder?: string): RoleChange | undefined {
  const change = changeAt(events, holder);
  const taken = events[change];
  if (taken === undefined) return undefined;
  const end = events.findIndex(
    ({ kind, member }, at) => at > change && kind === 'postgres.promoted' && member === taken.member,
  );
  const before = beforeThat(events, change);
  const story = events
    .slice(before + 1, Math.max(change, end) + 1)
    .filter(({ wallMs }) => taken.wallMs - wallMs <= STORY_MS)
    .slice(-STORY_EVENTS_MAX);
  const cause = story.findIndex(({ kind }) => CAUSES.has(kind));
  return { taken, story: story.slice(Math.max(0, cause)) };
}

function changeAt(events: readonly StoredEvent[], holder: string | undefined): number {
  const lastOf = (test: (event: StoredEvent) => boolean): number => events.findLastIndex(test);
  const isHolder = ({ member }: StoredEvent): boolean => member === holder;
  const byHolder = lastOf((event) => event.kind === 'leader.acquired' && isHolder(event));
  if (byHolder >= 0) return byHolder;
  const acquired = lastOf(({ kind }) => kind === 'leader.acquired');
  return acquired >= 0 ? acquired : lastOf(({ kind }) => kind === 'postgres.promoted');
}

/** The index at which the previous change ended. Another member's attempt in the same election belongs to the current change. */
function beforeThat(events: readonly StoredEvent[], change: number): number {
  const taken = events[change];
  const previous = taken === undefined ? undefined : fieldOf(taken.evidence, 'previous');
  const isEarlier = ({ kind, member }: StoredEvent): boolean =>
    kind === 'postgres.promoted' ||
    (kind === 'leader.acquired' && (typeof previous !== 'string' || member === previous));
  return events.slice(0, change).findLastIndex(isEarlier);
}
