// Runs the short steps of the HA loop, each within its budget, and turns their failures into outcomes.
import type { JobOutcome } from '../../../core/model/job.ts';
import { type Deadline, deadlineIn } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { outcomeOf } from '../../access/base/problems.ts';
import { onOwnConnection, type SqlWork } from '../../access/sql/own-connection.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

export class BriefWork {
  readonly #options: PostgresOptions;
  readonly #shared: () => Sql | undefined;

  /** `shared` returns the standing connection to a running server. */
  constructor(options: PostgresOptions, shared: () => Sql | undefined) {
    this.#options = options;
    this.#shared = shared;
  }

  run(budgetMs: number, work: (deadline: Deadline) => Promise<void>): Promise<JobOutcome> {
    return outcomeOf(async () => {
      await work(deadlineIn(this.#options.clock, budgetMs));
      return { kind: 'done', facts: {} };
    });
  }

  withSql(purpose: string, budgetMs: number, work: SqlWork): Promise<JobOutcome> {
    const shared = this.#shared;
    return this.run(budgetMs, (deadline) => onOwnConnection(this.#options, { purpose, deadline, shared }, work));
  }
}
