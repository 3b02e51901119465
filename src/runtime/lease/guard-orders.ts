// Sends orders to the guard one at a time, so that the last one sent is the one in effect.
import { failed, type Result, SUCCEEDED } from '../../core/basics/result.ts';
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

/** An order succeeds only if the guard confirms that it has applied it. */
export class GuardOrders {
  private readonly options: GuardOrdersOptions;
  private last: Promise<unknown> = Promise.resolve();
  /** An unanswered order may still reach the guard until this time. */
  private unsureUntilMs = 0;

  constructor(options: GuardOrdersOptions) {
    this.options = options;
  }

  /** Runs `work` after all earlier work has finished or failed. */
  enqueue(work: () => Promise<Result>): Promise<Result> {
    const done = this.last.then(work);
    this.last = done.catch(() => undefined);
    return done;
  }

  /** Call it inside `enqueue`. */
  async arm({ term, leaseId, deadlineMs }: Enforced): Promise<Result> {
    const order = { postmaster: this.options.postmaster(), term, leaseId, deadlineMs };
    const answer = await this.options.guard.arm(order, BUDGETS.guardOrder);
    if (answer.kind === 'unanswered') {
      this.unsureUntilMs = Math.max(this.unsureUntilMs, deadlineMs);
      return failed(`the guard does not answer: ${answer.why}`);
    }
    if (answer.state.kind !== 'armed') return failed(`the guard is not armed (state: ${answer.state.kind})`);
    return answer.state.order.deadlineMs === deadlineMs ? SUCCEEDED : failed('the guard enforces a different deadline');
  }

  /** Call it inside `enqueue`, like `arm`. */
  async disarm(): Promise<Result> {
    const answer = await this.options.guard.disarm(BUDGETS.guard);
    if (answer.kind === 'unanswered') return failed(`the guard does not answer: ${answer.why}`);
    return answer.state.kind === 'armed' ? failed('the guard is still armed') : SUCCEEDED;
  }

  /** Whether no earlier order can still change the deadline. */
  areSettled(): boolean {
    return this.options.clock.bootMs() >= this.unsureUntilMs;
  }
}
