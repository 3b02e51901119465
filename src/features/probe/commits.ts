// Decides when the probe commits, and keeps the results. An idle cluster must stay idle, or it would archive a WAL segment every minute.
import type { ClusterView } from '../../core/model/cluster.ts';
import { commitFailure } from './diagnose.ts';
import { CODES, type Commit, type Reading } from './session.ts';
import type { ProbeFailure } from './status.ts';
import { type Streak, type Timing, withFailure } from './tracker.ts';

const IDLE_INTERVAL_MS = 3_600_000;

/** Changes whenever a commit may have to wait for other members than before. */
export function replicationOf({ leader, sync, members }: ClusterView): string {
  const streaming = members.filter(({ data }) => data.replicationState === 'streaming').map(({ name }) => name);
  return JSON.stringify([leader?.term, sync.revision, streaming]);
}

function hasStreamingStandby({ sync, members }: ClusterView): boolean {
  return members.some(({ name, data }) => data.replicationState === 'streaming' && sync.value.voters.includes(name));
}

export class Commits {
  attempts = 0;
  successes = 0;
  last: { readonly atMs: number; readonly latencyMs: number; readonly nextXid: number } | undefined;
  failing: (Streak & { readonly failure: ProbeFailure }) | undefined;
  isRunning = false;
  /** The last commit lost its connection, or commits were failing when the probe had to stop trying them. */
  isInDoubt = false;
  readonly #timing: () => Timing;
  #startedMs = -Infinity;
  #replication: string | undefined;
  /** When the first commit since the last success began. */
  #triedSinceMs: number | undefined;

  constructor(timing: () => Timing) {
    this.#timing = timing;
  }

  /** When commits last worked. An idle cluster has had none for a long time, but what blocks one starts another within an interval. */
  get workedMs(): number {
    return Math.max(this.last?.atMs ?? 0, (this.#triedSinceMs ?? 0) - this.#timing().intervalMs);
  }

  /** If it returns true, commit and call `finish`. */
  start({ nextXid, standbyNames }: Reading, members: string, nowMs: number): boolean {
    const { last, failing } = this;
    const replication = `${members} ${standbyNames}`;
    const isChanged = replication !== this.#replication;
    const isProven = !failing && last?.nextXid === nextXid && nowMs - last.atMs < IDLE_INTERVAL_MS;
    const isRecent = nowMs - this.#startedMs < this.#timing().intervalMs / 2;
    if (this.isRunning || (!isChanged && (isProven || isRecent))) return false;
    this.isRunning = true;
    this.#startedMs = nowMs;
    this.#triedSinceMs ??= nowMs;
    this.#replication = replication;
    return true;
  }

  finish(commit: Commit, nowMs: number): void {
    this.isRunning = false;
    this.isInDoubt = commit.error?.code === CODES.lost;
    this.attempts += 1;
    if (commit.error === undefined) {
      this.successes += 1;
      this.#triedSinceMs = undefined;
      this.last = { ...commit, atMs: nowMs };
      this.failing = undefined;
    } else if (commit.error.code === CODES.lost) {
      // The logins show what broke the connection. The next one that works commits again.
      this.#replication = undefined;
    } else {
      const streak = withFailure(this.failing, this.#startedMs, nowMs, this.#timing());
      this.failing = { ...streak, failure: commitFailure(commit.error) };
    }
  }

  /** While the probe may not write, it cannot know whether a failure lasts, unless the standby is back. */
  suspend(view: ClusterView): void {
    this.isInDoubt = (this.isInDoubt || this.failing !== undefined) && !hasStreamingStandby(view);
    if (!this.isRunning) this.#triedSinceMs = undefined;
    this.failing = undefined;
    this.#replication = undefined;
  }
}
