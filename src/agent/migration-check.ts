// Keeps the agent out of a cluster that Patroni still manages through another store.
import { setTimeout as sleep } from 'node:timers/promises';
import { apiClient } from '../api/client.ts';
import { identifyMembers, namesRunning } from '../client/members/identify.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { peerAccessOf } from '../config/peer-access.ts';
import { keysBelow } from '../core/layout/keys.ts';
import { decodeMigration } from '../core/layout/migration-key.ts';
import type { Migration } from '../core/model/migration.ts';
import { MIGRATE_ERRORS } from '../errors/features/migrate.ts';
import type { Problem } from '../errors/problem.ts';
import type { Log } from '../ports/log.ts';
import type { Store, Unanswered } from '../ports/store.ts';
import { Refusal } from '../system/refusal.ts';
import { logProblem } from './log/log-problem.ts';

const READ_MS = 3_000;
const EXPLAIN_MS = 500;
const POLL_MS = 500;

/**
 * Waits without a time limit, as for etcd. Throws Refusal if the migration was aborted, or has not started. A server that Kornak has
 * already configured needs no record, so that it can start after etcd has lost its data.
 */
export async function awaitPatroniStopped(
  store: Pick<Store, 'range'>,
  config: LocalConfig,
  log: Log,
  { isFromPatroni = false, isOver }: { readonly isFromPatroni?: boolean; readonly isOver: () => boolean },
): Promise<void> {
  let needsRecord = config.kornak.requiresMigration && isFromPatroni;
  let logged: string | undefined;
  while (!isOver()) {
    const obstacle = await findObstacle(store, config, READ_MS, needsRecord);
    if (obstacle === undefined) return;
    if ('why' in obstacle) log.log('WARNING', `waiting on etcd: ${obstacle.why}`);
    else if (obstacle.message !== logged) {
      logProblem(log, 'WARNING', obstacle);
      logged = obstacle.message;
      // Removing the record does not stop Patroni.
      needsRecord = true;
    }
    await sleep(POLL_MS);
  }
}

/** A Patroni on this host holds the REST API's port, so the host checks fail first and would hide the cause. */
export async function explainRefusal(error: unknown, store: Store, config: LocalConfig, log: Log): Promise<never> {
  const obstacle = await findObstacle(store, config, EXPLAIN_MS);
  if (obstacle !== undefined && 'code' in obstacle) logProblem(log, 'ERROR', obstacle);
  throw error;
}

async function findObstacle(
  store: Pick<Store, 'range'>,
  config: LocalConfig,
  budgetMs: number,
  needsRecord = false,
): Promise<Problem | Unanswered | undefined> {
  const { migration: key } = keysBelow(config.storePrefix);
  const answer = await store.range(key, { budgetMs });
  if (answer.kind !== 'ok') return answer;
  const migration = decodeMigration(answer.keyValues.find((each) => each.key === key)?.value ?? '').value;
  if (migration === undefined && needsRecord)
    throw new Refusal(MIGRATE_ERRORS.recordRequired({ prefix: config.storePrefix }));
  return migration && obstacleIn(migration, config);
}

async function obstacleIn(migration: Migration, config: LocalConfig): Promise<Problem | undefined> {
  if (migration.phase === 'finished') return undefined;
  if (migration.phase === 'pausing') return MIGRATE_ERRORS.interrupted({ command: 'start' });
  if (migration.phase !== 'moving') throw new Refusal(MIGRATE_ERRORS.aborted());
  const members = await identifyMembers(config.scope, migration.members, apiClient(peerAccessOf(config)));
  const names = namesRunning('patroni', members).join(', ');
  return names === '' ? undefined : MIGRATE_ERRORS.patroniRuns({ names });
}
