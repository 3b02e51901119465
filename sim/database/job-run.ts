import type { JobOutcome } from '../../src/core/model/job.ts';
import type { JobControl } from '../../src/ports/postgres.ts';
import type { Process } from '../time/process.ts';

/** Polling interval of a waiting job. */
const POLL_MS = 40;

export function failed(why: string): JobOutcome {
  return { kind: 'failed', why };
}

/** A running job. Its waits end early on cancellation or timeout, and never end if its agent has died. */
export class JobRun {
  readonly process: Process;
  readonly control: JobControl;
  private readonly deadlineMs: number;
  private wake: (() => void) | undefined;

  constructor(process: Process, control: JobControl, deadlineMs: number) {
    this.process = process;
    this.control = control;
    this.deadlineMs = deadlineMs;
    control.onCancel(() => this.wake?.());
  }

  /** The same job with an earlier deadline. */
  within(lengthMs: number): JobRun {
    return new JobRun(this.process, this.control, Math.min(this.deadlineMs, this.process.machine.bootMs() + lengthMs));
  }

  /** Why the job must stop early, or undefined. */
  isOver(): string | undefined {
    if (this.control.isCancelled()) return 'cancelled';
    return this.process.machine.bootMs() >= this.deadlineMs ? 'timed out' : undefined;
  }

  /** Waits. Returns false if the job was cancelled or timed out. */
  async pass(lengthMs: number): Promise<boolean> {
    if (this.isOver() !== undefined) return false;
    const leftMs = Math.max(0, this.process.machine.untilMs(this.deadlineMs));
    await new Promise<void>((resolve) => {
      const cancel = this.process.after(Math.min(lengthMs, leftMs), resolve);
      this.wake = () => {
        cancel();
        this.process.after(1, resolve);
      };
    });
    this.wake = undefined;
    return this.isOver() === undefined;
  }

  /** Waits until the condition is true. */
  async until(holds: () => boolean): Promise<boolean> {
    while (!holds()) if (!(await this.pass(POLL_MS))) return false;
    return true;
  }

  end(): JobOutcome {
    return failed(this.isOver() ?? 'ended');
  }
}
