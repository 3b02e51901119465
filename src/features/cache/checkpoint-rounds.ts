// Decides whether another checkpoint would shorten the shutdown. Each one writes what clients changed during the previous one.
import { durationText } from '../../core/model/units.ts';

export interface CheckpointRound {
  readonly tookMs: number;
  /** The WAL that was written meanwhile. Each page's first change after a checkpoint adds its image, so this follows the dirty pages. */
  readonly walBytes: number;
  /** The longest time that a small synchronous write took meanwhile. */
  readonly stallMs: number;
}

/** The agent's own checkpoints continue from here. */
const SHORT_MS = 500;
const LONG_PAUSE_MS = 3_000;
/** A round is a gain if it has at most this share of the last one's duration, or of its rate of changes. */
const GAIN = 0.9;
const SETBACKS_MAX = 3;
/** etcd starts an election after a silence of about this length. */
const STALL_MS = 1_000;
const STALLS_MAX = 2;
const ROUNDS_MAX = 40;

export function hasConverged(rounds: readonly CheckpointRound[]): boolean {
  return (rounds.at(-1)?.tookMs ?? Infinity) < SHORT_MS;
}

export function needsAnother(rounds: readonly CheckpointRound[]): boolean {
  if (hasConverged(rounds) || rounds.length >= ROUNDS_MAX) return false;
  if (rounds.filter(({ stallMs }) => stallMs > STALL_MS).length >= STALLS_MAX) return false;
  return rounds.filter((round, index) => !isGain(round, rounds[index - 1])).length < SETBACKS_MAX;
}

/** Readers that set hint bits can dirty pages faster than the disk writes them, but that rate falls, and the checkpoints then follow. */
function isGain(round: CheckpointRound, previous: CheckpointRound | undefined): boolean {
  if (previous === undefined || round.tookMs < GAIN * previous.tookMs) return true;
  return round.walBytes / round.tookMs < (GAIN * previous.walBytes) / previous.tookMs;
}

/** Undefined if the shutdown checkpoint should be short. */
export function longPauseText(rounds: readonly CheckpointRound[]): string | undefined {
  const lastMs = rounds.at(-1)?.tookMs ?? 0;
  if (lastMs < LONG_PAUSE_MS) return undefined;
  return `after ${rounds.length} checkpoints, the last still took ${durationText(lastMs)}, and writes may pause for as long`;
}
