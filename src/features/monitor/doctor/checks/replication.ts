// Every replica streams, keeps up, and protects commits as configured.
import { flagOf } from '../../../../core/model/tags.ts';
import { sizeText } from '../../../../core/model/units.ts';
import { mayDelayReplay } from '../../thresholds.ts';
import { type Evidence, type MemberEvidence, runningLeader, type StatusDocument, thresholdsOf } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Check, ctl, logsCommand, sentence, sqlFix } from './check.ts';

type Standby = MemberEvidence & { readonly status: StatusDocument };

function standbys({ members }: Evidence): readonly Standby[] {
  return members.filter(
    (member): member is Standby => member.status?.state === 'running' && member.status.role !== 'primary',
  );
}

/** Undefined if it is unknown. Patroni before 3.0.4 does not report it, so its upstream's senders decide. */
function isStreaming({ name, status, inspection, explanation }: Standby, { members }: Evidence): boolean | undefined {
  const postgres = inspection?.facts.postgres;
  if (postgres) return postgres.receiver?.status === 'streaming';
  if (status.replicationState !== undefined || explanation !== undefined)
    return status.replicationState === 'streaming';
  const senders = members.flatMap((member) => member.status?.senders ?? []);
  if (senders.some((sender) => sender.name === name || sender.name.startsWith(`${name}@`))) return true;
  return status.role === 'replica' && members.every((member) => member.status !== undefined) ? false : undefined;
}

function needsStreaming({ status }: Standby, { view }: Evidence): boolean {
  if (flagOf(status.tags['nostream']) === true) return false;
  return status.role !== 'standby_leader' || view?.config.value?.standbyCluster?.host !== undefined;
}

function causeOf({ name, explanation }: Standby): string {
  const { repair, why, code } = explanation ?? {};
  if (code !== undefined) return `${code}: ${repair?.why ?? why}`;
  return repair?.why ?? `${name} has not reported a cause`;
}

function repairFix({ name, explanation }: Standby, cluster: string): Pick<Finding, 'fix' | 'commands'> {
  const method = explanation?.repair?.method ?? 'stream';
  const logs = logsCommand(cluster, name);
  if (method !== 'stream')
    return {
      fix: `The agent is repairing it (method: ${method}). Wait, and read its log if that does not finish.`,
      commands: [logs],
    };
  const hint = sentence(explanation?.hint ?? "find the cause in PostgreSQL's log");
  return { fix: `${hint} After changing a member's file, reload it.`, commands: [logs, ctl('reload', cluster)] };
}

function broken(standby: Standby, evidence: Evidence): Finding | undefined {
  if (!needsStreaming(standby, evidence) || isStreaming(standby, evidence) !== false) return undefined;
  const lag = lagOf(standby, evidence);
  return {
    id: 'replication-broken',
    severity: standbys(evidence).some((each) => isStreaming(each, evidence) !== false) ? 'warning' : 'critical',
    member: standby.name,
    summary: `${standby.name} is not streaming WAL`,
    evidence: [causeOf(standby), ...(lag === undefined ? [] : [`it is ${sizeText(lag)} behind the leader`])],
    ...repairFix(standby, evidence.cluster),
  };
}

function lagOf({ status }: Standby, evidence: Evidence): number | undefined {
  const end = runningLeader(evidence)?.status?.lsn;
  const own = mayDelayReplay(status.tags) ? Math.max(status.receivedLsn ?? 0, status.lsn ?? 0) : status.lsn;
  return end === undefined || own === undefined ? undefined : Math.max(0, end - own);
}

function paused(standby: Standby, evidence: Evidence): Finding | undefined {
  const { name, status } = standby;
  if (!status.isReplayPaused) return undefined;
  return {
    id: 'replay-paused',
    severity: 'warning',
    member: name,
    summary: `WAL replay is paused on ${name}`,
    evidence: [
      `pg_is_wal_replay_paused() is true, and it is ${sizeText(lagOf(standby, evidence) ?? 0)} behind the leader`,
    ],
    ...sqlFix(evidence, name, {
      fix: 'Resume replay. If PostgreSQL paused it because a parameter is lower than on the primary, restart the member instead.',
      sql: 'select pg_wal_replay_resume()',
    }),
  };
}

function lagging(standby: Standby, evidence: Evidence): Finding | undefined {
  const { cluster } = evidence;
  const { name, status } = standby;
  const lag = lagOf(standby, evidence) ?? 0;
  const limit = thresholdsOf(evidence, name).replicaLagBytes;
  if (lag <= limit || !needsStreaming(standby, evidence)) return undefined;
  const unreplayed = Math.min(lag, Math.max(0, (status.receivedLsn ?? 0) - (status.lsn ?? 0)));
  return {
    id: 'replica-lagging',
    severity: 'warning',
    member: name,
    summary: `${name} is ${sizeText(lag)} behind the leader`,
    evidence: [`${sizeText(lag - unreplayed)} has not been received, and ${sizeText(unreplayed)} waits to be replayed`],
    fix:
      unreplayed > lag / 2
        ? `Replay is slow or blocked. End long queries on ${name}, and check its disk and recovery_min_apply_delay.`
        : `WAL arrives too slowly. Check the network to ${name}, and its disk.`,
    commands: [ctl('stats', 'connections', cluster, '--member', name), ctl('stats', 'replication', cluster)],
  };
}

/** Without a leader, no replica can stream, and that says nothing about the replicas. */
const replicas: Check = (evidence) =>
  runningLeader(evidence) === undefined
    ? []
    : standbys(evidence).flatMap(
        (each) => broken(each, evidence) ?? paused(each, evidence) ?? lagging(each, evidence) ?? [],
      );

const synchronousReplication: Check = (evidence) => {
  const config = evidence.view?.config.value;
  const leader = runningLeader(evidence);
  if (config === undefined || config.synchronousMode === 'off' || leader?.status?.role !== 'primary') return [];
  const names = leader.status.senders
    .filter(({ syncState }) => ['sync', 'quorum'].includes(syncState))
    .map(({ name }) => name);
  const { synchronousNodeCount: wanted, synchronousModeStrict: isStrict } = config;
  if (names.length >= wanted) return [];
  const effect = isStrict ? 'commits are blocked' : 'commits are not replicated synchronously';
  return [
    {
      id: 'sync-degraded',
      severity: names.length === 0 ? 'critical' : 'warning',
      member: null,
      summary:
        names.length === 0
          ? `there is no synchronous standby, so ${effect}`
          : `only ${names.length} of ${wanted} synchronous standbys are connected`,
      evidence: [
        `synchronous_node_count is ${wanted}, and synchronous_mode_strict is ${isStrict}`,
        `synchronous standbys of ${leader.name}: ${names.join(', ') || 'none'}`,
      ],
      fix: 'Start or repair the replicas, and check that they are not tagged nosync. If the cluster has too few, lower synchronous_node_count.',
      commands: [ctl('list', evidence.cluster)],
    },
  ];
};

export const REPLICATION_CHECKS: readonly Check[] = [synchronousReplication, replicas];
