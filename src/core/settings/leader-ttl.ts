// The setting `kornak.leader_ttl`. Without it, leader-lease.ts chooses the length of the lease.
import type { Setting } from './declaration.ts';
import { OUTLASTS_ELECTION_MS } from './leader-lease.ts';
import { durationMsFromText } from './quantity.ts';
import { note, type SettingReader, valueOf } from './read-settings.ts';

/** The shortest lease that etcd grants, and the shortest that allows two renewal attempts before the deadline. */
export const LEADER_TTL_MS_MIN = 2_000;

/** An explicit lease caps the watchdog timeout at two thirds of its length, so `ttl - safety_margin` needs up to 1.5 * ttl. */
const OF_TTL = 1.5;

/** The settings that the check depends on. They are declared above it in dynamic-settings.ts. */
type Earlier = {
  readonly failsafeMode: boolean;
  readonly ttlMs: number;
};

export const LEADER_TTL: Setting<number | undefined, Earlier> = {
  key: 'kornak.leader_ttl',
  types: ['duration'],
  unit: 's',
  min: LEADER_TTL_MS_MIN / 1000,
  description:
    'Lifetime of the leader lease, at most 1.5 * ttl. If unset, it is ttl in synchronous mode or with a watchdog, 6 with failsafe_mode, and otherwise long enough for retry_timeout.',
  read: readLeaderTtlMs,
};

/** The longest value allowed with this `ttl`. */
export function leaderTtlMsMax(ttlMs: number): number {
  return ttlMs * OF_TTL;
}

/** A value that cannot work rejects the whole document. */
function readLeaderTtlMs(reader: SettingReader, key: string, { failsafeMode, ttlMs }: Earlier): number | undefined {
  const value = valueOf(reader, key);
  if (value === undefined || value === null) return undefined;
  const ms = durationMsFromText(value);
  const problem = ms === undefined ? 'must be seconds or a duration such as 2500ms or 5s' : leaderTtlProblem(ms, ttlMs);
  if (ms === undefined || problem !== undefined) {
    note(reader, key, problem ?? '', 'rejects');
    return undefined;
  }
  if (!failsafeMode && ms < OUTLASTS_ELECTION_MS)
    note(
      reader,
      key,
      'an etcd election (up to 2.9 s) can outlast it and demote the primary; enable failsafe_mode, or use 6 s',
      'advice',
    );
  if (ms > ttlMs)
    note(reader, key, `is longer than ttl (${ttlMs / 1000} s); a failover may have to wait that long`, 'advice');
  return ms;
}

/** Why the value cannot be used with this `ttl`. */
export function leaderTtlProblem(ms: number, ttlMs: number): string | undefined {
  if (ms < LEADER_TTL_MS_MIN) return `must be at least ${LEADER_TTL_MS_MIN / 1000} s, to allow two renewal attempts`;
  const maxMs = leaderTtlMsMax(ttlMs);
  if (ms > maxMs) return `must be at most ${maxMs / 1000} s with a ttl of ${ttlMs / 1000} s: lower it, or raise ttl`;
  return undefined;
}
