// Reports a full etcd. An idle cluster writes nothing, so it would otherwise find out only when a failover fails.
import { setTimeout as sleep } from 'node:timers/promises';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import type { EtcdStore } from '../store/etcd-store.ts';
import { logProblem } from './log/log-problem.ts';

const CHECK_EVERY_MS = 10_000;
const ANSWER_MS = 3_000;
/** The error is repeated about once a minute. */
const CHECKS_PER_ERROR = 6;

export interface SpaceWatch {
  readonly store: Pick<EtcdStore, 'isFull'>;
  /** Any key of this cluster. It is not changed. */
  readonly ownKey: string;
  readonly log: Log;
  readonly isOver: () => boolean;
  readonly everyMs?: number;
}

/** Checks at once and then every few seconds, until `isOver`. */
export async function watchEtcdSpace(watch: SpaceWatch): Promise<void> {
  const { store, ownKey, log, isOver, everyMs = CHECK_EVERY_MS } = watch;
  let fullChecks = 0;
  while (!isOver()) {
    const isFull = await store.isFull(ownKey, { budgetMs: ANSWER_MS });
    if (isFull === true) {
      if (fullChecks % CHECKS_PER_ERROR === 0) logProblem(log, 'ERROR', AGENT_ERRORS.etcdFull());
      fullChecks += 1;
    } else if (isFull === false && fullChecks > 0) {
      log.log('INFO', 'etcd accepts writes again; failover is possible');
      fullChecks = 0;
    }
    await sleep(everyMs, undefined, { ref: false });
  }
}
