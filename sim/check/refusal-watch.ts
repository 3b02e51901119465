import type { Process } from '../time/process.ts';

/** Time allowed from etcd's response until PostgreSQL is killed, whatever else the agent is doing. */
const FENCE_MS = 400;

interface Refusal {
  readonly term: number;
  readonly atMs: number;
  readonly process: Process;
}

/** Checks I4: a leader that learns from etcd that it lost the lock fences at once, without waiting for its deadline. */
export class RefusalWatch {
  private readonly refusals = new Map<string, Refusal>();
  private readonly nowMs: () => number;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  /** etcd has refused a renewal. */
  note(name: string, term: number, process: Process): void {
    if (this.refusals.get(name)?.term !== term) this.refusals.set(name, { term, atMs: this.nowMs(), process });
  }

  /** The agent or its machine was frozen, so the time counts from the next refusal. */
  forget(name: string): void {
    this.refusals.delete(name);
  }

  /** Returns why the member must no longer write in this term, or undefined. */
  overstayed(name: string, term: number): string | undefined {
    const refusal = this.refusals.get(name);
    if (refusal?.term !== term || !refusal.process.canRun()) return undefined;
    const lateMs = this.nowMs() - refusal.atMs;
    return lateMs > FENCE_MS ? `${Math.round(lateMs)} ms after etcd refused its renewal` : undefined;
  }
}
