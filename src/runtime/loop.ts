// The HA loop. Each cycle observes, lets the core decide, executes the plan and publishes the result. Events only end the wait
// between cycles early; every cycle decides from a complete observation.
import type { Memory } from '../core/model/memory.ts';
import type { Observation } from '../core/model/observation.ts';
import type { Decision, StepKind } from '../core/model/plan.ts';
import type { CycleTiming } from '../core/model/snapshot.ts';
import { problemFields } from '../errors/problem.ts';
import { RUNTIME_ERRORS } from '../errors/runtime.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { backOffMs } from '../core/model/back-off.ts';
import type { Undone } from './execute/index.ts';

/** Limits the sustained rate to 20 cycles a second, however many events there are. */
const CYCLE_GAP_MS = 50;
/** The burst allowed after a quiet period, because the stages of a failover follow each other within milliseconds. */
const CYCLES_AT_ONCE = 20;
const RETRY_FIRST_MS = 100;
const RETRY_MAX_MS = 1_000;

/** Steps that need no immediate new decision. The end of a job wakes the loop by itself. */
const QUIET_STEPS: ReadonlySet<StepKind> = new Set([
  'writeStatus',
  'advanceSlots',
  'tendLogicalSlots',
  'answer',
  'startJob',
  'cancelJob',
]);

export type Decide = (observation: Observation, memory: Memory) => Decision;

export interface LoopParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly decide: Decide;
  readonly observe: () => Promise<Observation>;
  /** Called after the decision and before its first step. */
  readonly onDecision: (observation: Observation, decision: Decision) => void;
  readonly execute: (decision: Decision) => Promise<Undone | undefined>;
  readonly onCycle: (observation: Observation, decision: Decision, timing: CycleTiming) => void;
  /** The longest wait between two cycles in the current state. */
  readonly quietMs: () => number;
  readonly onBroken: (why: string) => void;
}

export class Loop {
  private readonly parts: LoopParts;
  private memory: Memory;
  private running = false;
  private inCycle = false;
  /** `wake` was called during the current cycle. */
  private woken = false;
  private failures = 0;
  /** Rate limit: the time at which the cycles so far would have finished at the sustained rate. */
  private rateLimitUntilMs = Number.NEGATIVE_INFINITY;
  private cancelTimer: CancelTimer | undefined;
  private timerMs = Number.POSITIVE_INFINITY;

  constructor(parts: LoopParts, memory: Memory) {
    this.parts = parts;
    this.memory = memory;
  }

  start(): void {
    this.running = true;
    this.wake('start');
  }

  stop(): void {
    this.running = false;
    this.cancelTimer?.();
  }

  wake(reason: string): void {
    if (!this.running) return;
    this.parts.log.log('DEBUG', `waking the HA loop: ${reason}`);
    if (this.inCycle) this.woken = true;
    else this.runAt(this.parts.clock.bootMs());
  }

  private runAt(atMs: number): void {
    if (!this.running) return;
    const dueMs = Math.max(atMs, this.rateLimitUntilMs - (CYCLES_AT_ONCE - 1) * CYCLE_GAP_MS);
    if (dueMs >= this.timerMs) return;
    this.cancelTimer?.();
    this.timerMs = dueMs;
    const nowMs = this.parts.clock.bootMs();
    this.cancelTimer = this.parts.clock.after(Math.max(0, dueMs - nowMs), () => {
      this.timerMs = Number.POSITIVE_INFINITY;
      void this.cycle(Math.max(dueMs, nowMs));
    });
  }

  private async cycle(dueMs: number): Promise<void> {
    if (!this.running || this.inCycle) return;
    this.inCycle = true;
    this.woken = false;
    const beganMs = this.parts.clock.bootMs();
    this.rateLimitUntilMs = Math.max(this.rateLimitUntilMs, beganMs) + CYCLE_GAP_MS;
    let decision: Decision | undefined;
    try {
      const observation = await this.parts.observe();
      if (!this.running) return;
      decision = this.parts.decide(observation, this.memory);
      this.memory = decision.memory;
      this.parts.onDecision(observation, decision);
      const undone = await this.parts.execute(decision);
      this.inCycle = false;
      this.parts.onCycle(observation, decision, { dueMs, beganMs });
      this.runAt(this.nextMs(decision, undone));
    } catch (error) {
      this.break(error, decision);
    }
  }

  private nextMs({ plan }: Decision, undone: Undone | undefined): number {
    const nowMs = this.parts.clock.bootMs();
    this.failures = undone === undefined ? 0 : this.failures + 1;
    if (undone !== undefined)
      this.parts.log.log('DEBUG', `step not completed: ${undone.why}`, {
        step: undone.step.kind,
        failures: this.failures,
      });
    if (this.woken) return nowMs;
    if (undone !== undefined) return nowMs + backOffMs(this.failures, RETRY_FIRST_MS, RETRY_MAX_MS);
    if (plan.steps.some((step) => !QUIET_STEPS.has(step.kind))) return nowMs;
    return Math.min(plan.wakeMs, nowMs + this.parts.quietMs());
  }

  /** After an unexpected exception the state cannot be trusted. Stop renewing, and leave fencing to the guard. */
  private break(error: unknown, decision: Decision | undefined): void {
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.stop();
    const steps = decision?.plan.steps.map((step) => step.kind).join(', ');
    const problem = RUNTIME_ERRORS.internalError({ component: 'the HA loop', detail: why });
    this.parts.log.log('ERROR', problem.message, {
      rule: decision?.rule,
      steps,
      why: decision?.why,
      ...problemFields(problem),
    });
    this.parts.onBroken(why);
  }
}
