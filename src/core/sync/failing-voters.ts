// In quorum mode a failing standby delays no commit, but an election needs its vote. This finds the voters that could not give one, so
// that they leave /sync while others work (docs/adr/0073).
import type { Lsn } from '../model/lsn.ts';
import type { Removal, VoterStall, VoterWatch } from '../model/memory/sync.ts';
import type { AgentSilence } from '../model/agent-silence.ts';

/** A standby that has confirmed nothing for this long is not relied on. */
const STUCK_MS = 500;
/** How long a voter may confirm nothing while the others do. */
const STALLED_MS = 2_500;
/** How long an agent that accepts connections may leave them unanswered, after the first timeout. */
const HUNG_MS = 900;
/** The same for any other failure. An agent that restarts or is upgraded refuses connections for a shorter time. */
const ABSENT_MS = 10_000;
/** How long a removed standby must work before it returns. Each further removal within `RECENT_MS` doubles that. */
const RETURN_MS = 5_000;
const RETURN_MAX_MS = 80_000;
const RECENT_MS = 600_000;

interface Watched {
  readonly name: string;
  readonly flushLsn: Lsn;
  /** Both /sync and `synchronous_standby_names` list it. */
  readonly isVoter: boolean;
  readonly silence: AgentSilence | undefined;
}

export interface VoterInput {
  readonly nowMs: number;
  readonly flushLsn: Lsn;
  /** The eligible standbys that stream. */
  readonly standbys: readonly Watched[];
  readonly mayRemove: boolean;
  /** `synchronous_node_count`. */
  readonly count: number;
  /** How long a machine may be paused. */
  readonly pauseMs: number;
}

function isStuck(stalls: VoterWatch['stalls'], name: string, nowMs: number): boolean {
  return nowMs - (stalls.get(name)?.sinceMs ?? nowMs) >= STUCK_MS;
}

/** Whether enough voters besides this standby pass the test. */
function hasOthers({ standbys, count }: VoterInput, standby: Watched, passes: (other: Watched) => boolean): boolean {
  return standbys.filter((other) => other !== standby && other.isVoter && passes(other)).length >= count;
}

function noteStalls(before: VoterWatch['stalls'], input: VoterInput): VoterWatch['stalls'] {
  const { nowMs, flushLsn, standbys } = input;
  const stalls = new Map<string, VoterStall>();
  for (const { name, flushLsn: lsn } of standbys) {
    const last = before.get(name);
    if (lsn < flushLsn) stalls.set(name, last?.lsn === lsn ? last : { lsn, sinceMs: nowMs, aloneSinceMs: undefined });
  }
  for (const standby of standbys) {
    const stall = stalls.get(standby.name);
    if (stall === undefined) continue;
    const isAlone = hasOthers(
      input,
      standby,
      (other) => other.flushLsn > stall.lsn && !isStuck(stalls, other.name, nowMs),
    );
    stalls.set(standby.name, { ...stall, aloneSinceMs: isAlone ? (stall.aloneSinceMs ?? nowMs) : undefined });
  }
  return stalls.size === 0 && before.size === 0 ? before : stalls;
}

function isSilent({ silence }: Watched, { pauseMs }: VoterInput): boolean {
  return silence !== undefined && silence.forMs >= Math.max(pauseMs, silence.isHung ? HUNG_MS : ABSENT_MS);
}

function returnMs({ removedMs }: VoterWatch, name: string): number {
  const times = removedMs.filter((each) => each.name === name).length;
  return Math.min(RETURN_MAX_MS, RETURN_MS * 2 ** Math.max(0, times - 1));
}

function newRemoval({ stalls }: VoterWatch, standby: Watched, input: VoterInput): Removal | undefined {
  const { nowMs, pauseMs } = input;
  const works = (other: Watched): boolean => other.silence === undefined && !isStuck(stalls, other.name, nowMs);
  if (!input.mayRemove || !standby.isVoter || !hasOthers(input, standby, works)) return undefined;
  if (nowMs - (stalls.get(standby.name)?.aloneSinceMs ?? nowMs) >= Math.max(pauseMs, STALLED_MS))
    return { cause: 'stalled', failedMs: nowMs };
  return isSilent(standby, input) ? { cause: 'silent', failedMs: nowMs } : undefined;
}

/** A removal ends when the standby has worked for a while, and at once when the voters that stayed do worse. */
function continued(watch: VoterWatch, removal: Removal, standby: Watched, input: VoterInput): Removal | undefined {
  const { nowMs } = input;
  const isNoWorse = (other: Watched): boolean =>
    !isSilent(other, input) && (other.flushLsn >= standby.flushLsn || !isStuck(watch.stalls, other.name, nowMs));
  if (!hasOthers(input, standby, isNoWorse)) return undefined;
  if (standby.silence !== undefined || isStuck(watch.stalls, standby.name, nowMs))
    return { ...removal, failedMs: nowMs };
  return nowMs - removal.failedMs < returnMs(watch, standby.name) ? removal : undefined;
}

/** Returns `before` itself if nothing has changed, as on an idle cluster. */
export function watchVoters(before: VoterWatch, input: VoterInput): VoterWatch {
  const { nowMs } = input;
  const stalls = noteStalls(before.stalls, input);
  const watch = { ...before, stalls };
  const removed = new Map<string, Removal>();
  let { removedMs } = before;
  for (const standby of input.standbys) {
    const { name } = standby;
    const last = before.removed.get(name);
    const removal = last === undefined ? newRemoval(watch, standby, input) : continued(watch, last, standby, input);
    if (removal === undefined) continue;
    removed.set(name, removal);
    if (last === undefined)
      removedMs = [...removedMs.filter(({ atMs }) => nowMs - atMs < RECENT_MS), { name, atMs: nowMs }];
  }
  const isSame = stalls === before.stalls && removed.size === 0 && before.removed.size === 0;
  return isSame ? before : { ...watch, removed, removedMs };
}

/** Whether the next cycle should be a quick one: a voter is about to be removed, or a removed standby may be needed. */
export function isJudging({ stalls, removed }: VoterWatch, nowMs: number): boolean {
  const hasWorkingSpare = [...removed.keys()].some((name) => !isStuck(stalls, name, nowMs));
  return [...stalls].some(([name, { aloneSinceMs = nowMs }]) => {
    const aloneMs = nowMs - aloneSinceMs;
    return !removed.has(name) && (hasWorkingSpare || (aloneMs >= STUCK_MS && aloneMs < STALLED_MS));
  });
}
