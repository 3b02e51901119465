// Sends orders to the guard one at a time, so that the last one sent is the one in effect.
import type { PostmasterId } from '../../core/model/local-postgres.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Guard } from '../../ports/guard.ts';
import type { LeaseId } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';

export interface GuardOrdersOptions {
  readonly guard: Guard;
  readonly clock: Clock;
  /** The postmaster as last seen. */
  readonly postmaster: () => PostmasterId | undefined;
}

interface Enforced {
  readonly term: number;
  readonly leaseId: LeaseId;
  readonly deadlineMs: number;
}

/** Each method resolves with undefined on success, or with the reason why the guard did not apply the order. */
export class GuardOrders {
  private readonly options: GuardOrdersOptions;
  private last: Promise<unknown> = Promise.resolve();
  /** An unanswered order may still reach the guard until this time. */
  private unsureUntilMs = 0;

  constructor(options: GuardOrdersOptions) {
    this.options = options;
  }

  /** Runs `work` after all earlier work has finished or failed. */
  enqueue(work: () => Promise<string | undefined>): Promise<string | undefined> {
    const done = this.last.then(work);
    this.last = done.catch(() => undefined);
    return done;
  }

  /** Call it inside `enqueue`. */
  async arm({ term, leaseId, deadlineMs }: Enforced): Promise<string | undefined> {
    const order = { postmaster: this.options.postmaster(), term, leaseId, deadlineMs };
    const answer = await this.options.guard.arm(order, BUDGETS.guardOrder);
    if (answer.kind === 'unanswered') {
      this.unsureUntilMs = Math.max(this.unsureUntilMs, deadlineMs);
      return `the guard does not answer: ${answer.why}`;
    }
    if (answer.state.kind !== 'armed') return `the guard is not armed (state: ${answer.state.kind})`;
    return answer.state.order.deadlineMs === deadlineMs ? undefined : 'the guard enforces a different deadline';
  }

  /** Call it inside `enqueue`, like `arm`. */
  async disarm(): Promise<string | undefined> {
    const answer = await this.options.guard.disarm(BUDGETS.guard);
    if (answer.kind === 'unanswered') return `the guard does not answer: ${answer.why}`;
    return answer.state.kind === 'armed' ? 'the guard is still armed' : undefined;
  }

  /** Whether no earlier order can still change the deadline. */
  areSettled(): boolean {
    return this.options.clock.bootMs() >= this.unsureUntilMs;
  }
}
