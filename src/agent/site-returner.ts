// Moves the primary back to `kornak.preferred_site`. It runs beside the HA loop and requests a switchover as an operator would.
import type { Operations } from '../client/record/operations.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import type { FailoverRequest } from '../core/model/cluster.ts';
import type { Observation } from '../core/model/observation.ts';
import { droppedProblem } from '../core/operations/leader-change.ts';
import { isUnfinished, operationText } from '../core/operations/record.ts';
import { afterAttempt, dueSiteReturn, NO_SITE_RETURN, noteSiteReturn } from '../core/topology/preferred-site.ts';
import { HA_ERRORS } from '../errors/ha.ts';
import type { Log } from '../ports/log.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import { Refusal } from '../system/refusal.ts';
import { logProblem } from './log/log-problem.ts';

interface ReturnerParts {
  readonly operations: Pick<Operations, 'list'>;
  /** Takes the operation record, calls `write`, and resolves when the new leader is running. */
  readonly submit: (request: FailoverRequest, requestedBy: string, write: () => Promise<void>) => Promise<unknown>;
  readonly runtimeApi: Pick<RuntimeApi, 'writeFailover'>;
  readonly log: Pick<Log, 'log'>;
}

export class SiteReturner {
  readonly #parts: ReturnerParts;
  #state = NO_SITE_RETURN;
  #due: FailoverRequest | undefined;
  #isBusy = false;

  constructor(parts: ReturnerParts) {
    this.#parts = parts;
  }

  /** Call it after every cycle. */
  look(observation: Observation): void {
    this.#state = noteSiteReturn(this.#state, observation);
    this.#due = dueSiteReturn(this.#state, observation);
    if (this.#due !== undefined && !this.#isBusy) void this.#attempt(this.#due);
  }

  async #attempt(request: FailoverRequest): Promise<void> {
    const { operations, submit, log } = this.#parts;
    const { site = '' } = request;
    this.#isBusy = true;
    try {
      // The move is never urgent, so it also waits for operations that do not exclude a switchover, such as a backup.
      const other = (await operations.list()).find(isUnfinished);
      if (other !== undefined) {
        log.log('INFO', `postponing the switchover to preferred site ${site}: ${operationText(other)} is unfinished`);
        this.#state = { ...NO_SITE_RETURN, attempts: this.#state.attempts };
        return;
      }
      log.log('INFO', `requesting a switchover to preferred site ${site}`);
      await submit(request, 'kornak.preferred_site', () => this.#write(request));
    } catch (error) {
      logProblem(log, 'WARNING', HA_ERRORS.siteReturnFailed({ site, reason: reasonOf(error) }));
    } finally {
      this.#isBusy = false;
    }
    this.#state = afterAttempt(this.#state);
  }

  async #write(request: FailoverRequest): Promise<void> {
    // While the record was written, an operator may have paused the cluster or made a request, which must not be overwritten.
    const outcome = this.#due?.site === request.site ? await this.#parts.runtimeApi.writeFailover(request) : undefined;
    if (outcome?.kind !== 'done' && outcome?.kind !== 'unknown') throw new Refusal(droppedProblem('switchover'));
  }
}
