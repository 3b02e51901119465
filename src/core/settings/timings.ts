import type { Setting, ValuesOf } from './declaration.ts';
import type { NumberInfo } from './dynamic-kinds.ts';
import { cappedSeconds, note, type SettingReader, valueOf } from './read-settings.ts';

const LOOP_WAIT_MIN_S = 1;

export const TIMINGS = {
  ttlMs: timing({
    key: 'ttl',
    default: 30,
    min: 20,
    description: "Lifetime of a member's lease. Must be at least loop_wait + 2 * retry_timeout.",
  }),
  loopWaitMs: timing({
    key: 'loop_wait',
    default: 10,
    min: LOOP_WAIT_MIN_S,
    description: 'Maximum time between two cycles of the HA loop. Events start a cycle immediately.',
  }),
  retryTimeoutMs: timing({
    key: 'retry_timeout',
    default: 10,
    min: 3,
    description:
      'With failsafe_mode off and kornak.leader_ttl unset, an etcd outage shorter than this does not stop the primary.',
  }),
};

type Timings = ValuesOf<typeof TIMINGS>;

/** Lowers loop_wait and then retry_timeout until loop_wait + 2 * retry_timeout fits in ttl, which allows two attempts per lease. */
export function fitTimings({ ttlMs, loopWaitMs, retryTimeoutMs }: Timings, reader: SettingReader): Timings {
  const ttl = ttlMs / 1000;
  const leftMs = ttlMs - 2 * retryTimeoutMs;
  if (leftMs < LOOP_WAIT_MIN_S * 1000) {
    const fitting = Math.floor((ttl - LOOP_WAIT_MIN_S) / 2);
    note(
      reader,
      'retry_timeout',
      `loop_wait + 2 * retry_timeout exceeds ttl ${ttl}; retry_timeout ${fitting} and loop_wait ${LOOP_WAIT_MIN_S} are used`,
      'advice',
    );
    return { ttlMs, loopWaitMs: LOOP_WAIT_MIN_S * 1000, retryTimeoutMs: fitting * 1000 };
  }
  if (leftMs < loopWaitMs)
    note(reader, 'loop_wait', `loop_wait + 2 * retry_timeout exceeds ttl ${ttl}; ${leftMs / 1000} is used`, 'advice');
  return { ttlMs, loopWaitMs: Math.min(loopWaitMs, leftMs), retryTimeoutMs };
}

/** Whole seconds, decoded to milliseconds. A value that is not a number rejects the whole document. */
function timing(info: NumberInfo): Setting<number> {
  const read = (reader: SettingReader, key: string): number => {
    const value = valueOf(reader, key);
    const seconds = value === undefined ? info.default : secondsFrom(value);
    if (seconds === undefined) {
      note(reader, key, 'must be a whole number of seconds', 'rejects');
      return info.default * 1000;
    }
    if (seconds < info.min) note(reader, key, `is below the minimum of ${info.min}; ${info.min} is used`);
    return cappedSeconds(reader, key, Math.max(seconds, info.min)) * 1000;
  };
  return { ...info, types: ['integer'], unit: 's', read };
}

/** Accepts text or a number, and drops a fraction. */
function secondsFrom(value: unknown): number | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? Math.trunc(value) : undefined;
  return typeof value === 'string' && /^\s*[-+]?[0-9]{1,15}\s*$/.test(value) ? Number(value) : undefined;
}
