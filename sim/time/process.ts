import type { CancelTimer, Clock } from '../../src/ports/clock.ts';
import { type Machine, TIMER_SLACK_MS, wallAt } from './machine.ts';

/**
 * A process on a machine. While it or its machine is frozen, its callbacks are held, and they run in random order after
 * the thaw. A dead process runs nothing.
 */
export class Process {
  readonly machine: Machine;
  alive = true;
  /** Called when the process resumes after being stopped. */
  onUp: () => void = () => undefined;
  /** Called when it dies. */
  readonly exitListeners = new Set<() => void>();
  private stopped = false;
  private held: (() => void)[] = [];
  private readonly entered: () => void;

  constructor(machine: Machine, entered: () => void = () => undefined) {
    this.machine = machine;
    this.entered = entered;
    machine.processes.add(this);
  }

  /** Runs `fire` after `delayMs` of simulation time, as soon as the process can run. */
  after(delayMs: number, fire: () => void): CancelTimer {
    let cancelled = false;
    const task = this.machine.agenda.after(delayMs, () => {
      this.run(() => {
        if (!cancelled) fire();
      });
    });
    return () => {
      cancelled = true;
      task.fire = undefined;
    };
  }

  /** Runs `fire` now, after the thaw if the process is frozen, or never if it is dead. */
  run(fire: () => void): void {
    if (!this.alive) return;
    if (this.isFrozen()) {
      this.held.push(fire);
      return;
    }
    this.entered();
    fire();
  }

  isFrozen(): boolean {
    return this.stopped || this.machine.frozen;
  }

  canRun(): boolean {
    return this.alive && !this.isFrozen();
  }

  /** The process itself is dead or stopped, regardless of its machine. */
  isDown(): boolean {
    return !this.alive || this.stopped;
  }

  stop(): void {
    this.stopped = true;
  }

  continue(): void {
    if (this.stopped) this.onUp();
    this.stopped = false;
    this.thaw();
  }

  /** Overdue callbacks run within a few milliseconds, in random order. */
  thaw(): void {
    if (this.isFrozen() || !this.alive) return;
    const { held } = this;
    this.held = [];
    for (const fire of held) this.after(this.machine.chance.between(0, 12), fire);
  }

  kill(): void {
    this.alive = false;
    this.held = [];
    this.machine.processes.delete(this);
    for (const listener of this.exitListeners) listener();
    this.exitListeners.clear();
  }
}

/** The clock as one process on the machine sees it. */
export function clockOf(process: Process): Clock {
  const { machine } = process;
  return {
    bootMs: () => machine.bootMs(),
    wallAt: () => wallAt(machine.agenda.nowMs),
    after: (delayMs: number, fire: () => void): CancelTimer =>
      process.after(delayMs / machine.clockRate + TIMER_SLACK_MS, fire),
  };
}
