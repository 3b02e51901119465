// Holds back a standby's agent if etcd does not know the cluster, although the standby's upstream is running.
import { join } from 'node:path';
import { keysBelow } from '../core/layout/keys.ts';
import type { DataDirectory, Upstream } from '../core/model/local-postgres.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import { reasonOf } from '../postgres/access/base/job-failure.ts';
import { confPathOf, type PostgresOptions } from '../postgres/access/base/options.ts';
import { isGenerated } from '../postgres/access/conf/postgresql-conf.ts';
import { inEffect, readSettings } from '../postgres/access/conf/read-settings.ts';
import { upstreamFromConninfo } from '../postgres/access/sql/conninfo.ts';
import { withConnection } from '../postgres/access/sql/sql-connection.ts';
import { replicationPlace } from '../postgres/access/sql/sql-places.ts';
import { awaitLeaderOfUpstream } from '../runtime/cluster/await-leader.ts';
import { deadlineIn } from '../system/deadline.ts';
import { exists, readIfPresent } from '../system/write-file.ts';
import { logProblem } from './log/log-problem.ts';
import { notifyService } from './notify-service.ts';

const ASK_MS = 3_000;
/** Short, because a leader in failsafe mode is waiting for this agent. */
const GLANCE_MS = 500;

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
export function awaitRunningCluster(
  options: PostgresOptions,
  data: DataDirectory,
  { store, storePrefix, log, isOver }: Surroundings,
): Promise<boolean> {
  const mayBeStandby = data.kind === 'cluster' ? data.standbySignal : data.kind === 'unreadable';
  if (!mayBeStandby) return Promise.resolve(false);
  return awaitLeaderOfUpstream({
    store,
    keys: keysBelow(storePrefix),
    clock: options.clock,
    isOver,
    liveUpstream: () => liveUpstream(options, data.kind === 'cluster' ? data.control.systemId : undefined),
    onUnanswered: (why) => log.log('WARNING', `waiting on etcd: ${why}`),
    onWait(upstream) {
      const problem = AGENT_ERRORS.clusterRunsElsewhere({
        prefix: storePrefix,
        upstream,
        dataDir: options.dataDir,
      });
      logProblem(log, 'ERROR', problem);
      void notifyService(`STATUS=${problem.message}`).catch(() => undefined);
    },
  });
}

/** The last upstream's address, if it has this standby's system identifier. A failure is logged, and counts as no answer. */
async function liveUpstream(options: PostgresOptions, ownId: string | undefined): Promise<string | undefined> {
  try {
    const upstream = await lastUpstream(options);
    if (upstream === undefined) return undefined;
    const deadline = deadlineIn(options.clock, ASK_MS);
    const systemId = await withConnection(replicationPlace(options, upstream), 'inspection', deadline, (sql) =>
      sql.value('IDENTIFY_SYSTEM', 'systemid', deadline),
    );
    // A slow disk may have kept the identifier from being read. The upstream has at least accepted this cluster's login.
    return ownId === undefined || systemId === ownId ? `${upstream.host}:${upstream.port}` : undefined;
  } catch (error) {
    const assumption =
      'the cluster does not exist in etcd, and the last upstream of this standby is assumed to be down';
    options.note?.(`${assumption}: ${reasonOf(error)}`, 'WARNING');
    return undefined;
  }
}

/** Undefined for a copy that founds a cluster of another name. An agent writes its scope as `cluster_name`. */
async function lastUpstream(options: PostgresOptions): Promise<Upstream | undefined> {
  if (!(await exists(join(options.dataDir, 'standby.signal')))) return undefined;
  const conf = confPathOf(options);
  const files = [conf, join(options.dataDir, 'postgresql.auto.conf')];
  const settings = inEffect((await Promise.all(files.map((file) => readSettings(file)))).flat());
  const isRenamed = settings.get('cluster_name')?.value !== options.scope;
  if (isRenamed && isGenerated((await readIfPresent(conf)) ?? '')) return undefined;
  return upstreamFromConninfo(settings.get('primary_conninfo')?.value ?? '');
}
