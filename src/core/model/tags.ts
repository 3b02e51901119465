import { booleanFromWord } from '../settings/boolean-word.ts';
import type { Tags } from './cluster.ts';

const PRIORITY_DEFAULT = 1;

/** Reads a tag as a boolean, also from a word or a number. Returns undefined if it is not set or not recognized. */
export function flagOf(value: unknown): boolean | undefined {
  return value === undefined || value === null ? undefined : booleanFromWord(value);
}

/** A whole number, as a number or as text; undefined for anything else. */
function numberOf(value: unknown): number | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? Math.trunc(value) : undefined;
  return typeof value === 'string' && /^\s*[-+]?\d{1,9}\s*$/.test(value) ? Number(value) : undefined;
}

/** Whether a member can never become leader: `nofailover` if set (even to false), else `failover_priority` <= 0. */
export function isNeverLeader(tags: Readonly<Record<string, unknown>> | undefined): boolean {
  const { nofailover, failover_priority: priority } = tags ?? {};
  return flagOf(nofailover) ?? (numberOf(priority) ?? PRIORITY_DEFAULT) <= 0;
}

/** Among members with the same WAL position, the highest priority wins. It is 0 with `nofailover`, and 1 by default. */
export function failoverPriority(tags: Tags | undefined): number {
  const { nofailover, failover_priority: priority } = tags ?? {};
  if (flagOf(nofailover) === true) return 0;
  return numberOf(priority) ?? PRIORITY_DEFAULT;
}

/** Why a member's tags prevent it from becoming leader; undefined if they do not. */
export function neverLeaderBecause(tags: Tags | undefined): string | undefined {
  if (!isNeverLeader(tags)) return undefined;
  return flagOf(tags?.['nofailover']) === true
    ? 'tagged nofailover'
    : `its failover_priority is ${failoverPriority(tags)}`;
}

/** Patroni's warning for a boolean tag that contradicts its priority tag; undefined if they agree. */
export function tagConflict(
  tags: Readonly<Record<string, unknown>>,
  flag: 'nofailover' | 'nosync',
  priority: 'failover_priority' | 'sync_priority',
): string | undefined {
  const isOff = flagOf(tags[flag]);
  const number = numberOf(tags[priority]);
  if (isOff === undefined || number === undefined || isOff === number <= 0) return undefined;
  const shown = isOff ? 'True' : 'False';
  return `Conflicting configuration between ${flag}: ${shown} and ${priority}: ${number}. Defaulting to ${flag}: ${shown}`;
}
