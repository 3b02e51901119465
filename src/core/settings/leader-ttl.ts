import type { Setting } from './declaration.ts';
import { durationMsFromText } from './quantity.ts';
import { note, type SettingReader, valueOf } from './read-settings.ts';

/**
 * Two tries at a renewal must fit before the deadline: a third of the lease until it is due, two tries of a sixth each with a
 * pause, and the deadline itself a sixth and the time of a kill before the end. From 2 s on they do; etcd grants no less either.
 */
export const LEADER_TTL_MS_MIN = 2_000;
/** An etcd election takes up to 2.9 s: what is left of the lease when a renewal is due must outlast it. */
const OUTLASTS_ELECTION_MS = 6_000;
const WITH_FAILSAFE_MS = 3_000;

/** A watchdog with the timeout `ttl - safety_margin` needs a lease half as long again; nothing needs a longer one. */
const OF_TTL = 1.5;

/** The settings that the leader lease depends on. They are declared above it in dynamic-settings.ts. */
type Earlier = {
  readonly failsafeMode: boolean;
  readonly ttlMs: number;
};

export const LEADER_TTL: Setting<number, Earlier> = {
  key: 'kornak.leader_ttl',
  types: ['duration'],
  unit: 's',
  default: OUTLASTS_ELECTION_MS / 1000,
  min: LEADER_TTL_MS_MIN / 1000,
  description: 'Lifetime of the leader lease, at most 1.5 * ttl. With failsafe_mode the default is 3.',
  read: readLeaderTtlMs,
};

/** The longest that may be used beside that `ttl`. */
export function leaderTtlMsMax(ttlMs: number): number {
  return ttlMs * OF_TTL;
}

/** `kornak.leader_ttl`, by default what fits the mode. One that cannot work rejects the whole document. */
function readLeaderTtlMs(reader: SettingReader, key: string, { failsafeMode, ttlMs }: Earlier): number {
  const fallbackMs = failsafeMode ? WITH_FAILSAFE_MS : OUTLASTS_ELECTION_MS;
  const value = valueOf(reader, key);
  if (value === undefined || value === null) return fallbackMs;
  const ms = durationMsFromText(value);
  const problem = ms === undefined ? 'must be seconds or a duration such as 2500ms or 5s' : leaderTtlProblem(ms, ttlMs);
  if (ms === undefined || problem !== undefined) {
    note(reader, key, problem ?? '', 'rejects');
    return fallbackMs;
  }
  if (!failsafeMode && ms < OUTLASTS_ELECTION_MS)
    note(reader, key, 'an election of etcd (up to 2.9 s) can outlast it and end the lead: set failsafe_mode, or 6 s');
  if (ms > ttlMs)
    note(reader, key, `is longer than ttl, which is ${ttlMs / 1000} s: the cluster waits as long for a dead leader`);
  return ms;
}

/** Why it cannot be used beside that `ttl`. */
export function leaderTtlProblem(ms: number, ttlMs: number): string | undefined {
  if (ms < LEADER_TTL_MS_MIN)
    return `must be at least ${LEADER_TTL_MS_MIN / 1000} s, so that two tries at a renewal fit into it`;
  const maxMs = leaderTtlMsMax(ttlMs);
  if (ms > maxMs) return `must be at most ${maxMs / 1000} s beside a ttl of ${ttlMs / 1000} s: lower it, or raise ttl`;
  return undefined;
}
