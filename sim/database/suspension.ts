import type { Process } from '../time/process.ts';

/** SIGSTOP and SIGCONT for the postmaster alone. The kernel queues the connections that arrive in between. */
export class PostmasterSuspension {
  /** Simulation time. */
  sinceMs: number | undefined;
  private readonly process: Process;
  private readonly queued: (() => void)[] = [];

  constructor(process: Process) {
    this.process = process;
  }

  suspend(): void {
    this.sinceMs ??= this.process.machine.agenda.nowMs;
  }

  resume(): void {
    this.sinceMs = undefined;
    for (const serve of this.queued.splice(0)) this.process.run(serve);
  }

  whenRunning(serve: () => void): void {
    if (this.sinceMs === undefined) this.process.run(serve);
    else this.queued.push(serve);
  }
}
