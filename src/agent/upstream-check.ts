// Holds back the agent of a standby with an upstream if etcd does not know the cluster. Other members may have commits that it lacks.
import { unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../core/basics/thrown.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { confPathOf, type PostgresOptions } from '../postgres/access/base/options.ts';
import { isGenerated } from '../postgres/access/conf/postgresql-conf.ts';
import { inEffect, readSettings } from '../postgres/access/conf/read-settings.ts';
import { upstreamFromConninfo } from '../postgres/access/sql/conninfo.ts';
import { awaitLeaderOfUpstream } from '../runtime/cluster/await-leader.ts';
import { type Deadline, deadlineIn } from '../system/deadline.ts';
import { exists, readIfPresent } from '../system/write-file.ts';
import { endOfWal, READ_WAL_MS } from './end-of-wal.ts';
import { logProblem } from './log/log-problem.ts';
import { notifyService } from './notify-service.ts';

/** Short, because a leader in failsafe mode is waiting for this agent. */
const GLANCE_MS = 500;
const UNKNOWN_UPSTREAM = 'another server';

interface Surroundings {
  readonly store: Store;
  readonly storePrefix: string;
  readonly log: Log;
  readonly isOver: () => boolean;
}

/** False if etcd does not answer at once. */
export async function lacksCluster(store: Store, storePrefix: string): Promise<boolean> {
  const answer = await store.range(keysBelow(storePrefix).initialize, { budgetMs: GLANCE_MS });
  return answer.kind === 'ok' && answer.keyValues.length === 0;
}

/** Returns whether it has waited for a leader. */
export async function awaitRunningCluster(
  options: PostgresOptions,
  { data, postmaster }: LocalPostgres,
  { store, storePrefix, log, isOver }: Surroundings,
): Promise<boolean> {
  const isStandby = data.kind === 'cluster' && data.standbySignal;
  if (!isStandby && data.kind !== 'unreadable') return false;
  const file = join(options.stateDir, 'become-primary');
  const ended = new AbortController();
  const reportPosition = async (status: string): Promise<void> => {
    const deadline = deadlineIn(options.clock, READ_WAL_MS, ended.signal);
    const text = await positionText(options, postmaster !== undefined, deadline);
    if (ended.signal.aborted) return;
    log.log('ERROR', text);
    showStatus(`${status}; ${text}`);
  };
  return await awaitLeaderOfUpstream({
    store,
    keys: keysBelow(storePrefix),
    clock: options.clock,
    isOver,
    upstream: () => lastUpstream(options).catch(() => (isStandby ? UNKNOWN_UPSTREAM : undefined)),
    takeRequest: () => isDeleted(file),
    onUnanswered: (why) => log.log('WARNING', `waiting on etcd: ${why}`),
    onRequest: () => log.log('WARNING', `found ${file}; creating the cluster in etcd from this member's data`),
    onWait(upstream) {
      const problem = AGENT_ERRORS.clusterRunsElsewhere({ prefix: storePrefix, upstream, file });
      logProblem(log, 'ERROR', problem);
      showStatus(problem.message);
      void reportPosition(problem.message);
    },
  }).finally(() => ended.abort());
}

function showStatus(text: string): void {
  void notifyService(`STATUS=${text}`).catch(() => undefined);
}

function isDeleted(path: string): Promise<boolean> {
  return unlink(path).then(
    () => true,
    () => false,
  );
}

/** Undefined for a copy that founds a cluster of another name. An agent writes its scope as `cluster_name`. */
async function lastUpstream(options: PostgresOptions): Promise<string | undefined> {
  if (!(await exists(join(options.dataDir, 'standby.signal')))) return undefined;
  const conf = confPathOf(options);
  const files = [conf, join(options.dataDir, 'postgresql.auto.conf')];
  const settings = inEffect((await Promise.all(files.map((file) => readSettings(file)))).flat());
  const isRenamed = settings.get('cluster_name')?.value !== options.scope;
  if (isRenamed && isGenerated((await readIfPresent(conf)) ?? '')) return undefined;
  const conninfo = settings.get('primary_conninfo')?.value ?? '';
  if (conninfo.trim() === '') return undefined;
  const upstream = upstreamFromConninfo(conninfo);
  return upstream === undefined ? UNKNOWN_UPSTREAM : `${upstream.host}:${upstream.port}`;
}

/** The line by which an operator compares the waiting members. Never rejects. */
async function positionText(options: PostgresOptions, isRunning: boolean, deadline: Deadline): Promise<string> {
  const subject = `WAL position of ${options.memberName}`;
  try {
    const caveat = isRunning ? '; PostgreSQL may receive more, so restart this agent before you compare' : '';
    return `${subject}: ${(await endOfWal(options, deadline)).text}${caveat}`;
  } catch (error) {
    return `${subject}: unknown, so it may have the most WAL: ${reasonOf(error)}; correct that, and restart this agent`;
  }
}
