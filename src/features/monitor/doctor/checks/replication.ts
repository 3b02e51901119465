// Replication as the members report it, and how to repair it.
import { sizeText } from '../../../../core/model/units.ts';
import type { MemberState } from '../../../alerts/topology.ts';
import { mayDelayReplay } from '../../thresholds.ts';
import { type Evidence, type MemberEvidence, runningLeader, type StatusDocument } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Advice, type Check, ctl, logsCommand, sentence, sqlFix } from './check.ts';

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

/** Only the members that answered. */
export function memberStates(evidence: Evidence): readonly MemberState[] {
  return evidence.members.flatMap(({ name, status }) => {
    if (status === undefined) return [];
    const standby = standbyNamed(name, evidence);
    const { state, role, tags } = status;
    return {
      name,
      state,
      role,
      tags,
      isStreaming: standby && isStreaming(standby, evidence),
      lagBytes: standby && lagOf(standby, evidence),
    };
  });
}

function standbyNamed(name: string, evidence: Evidence): Standby | undefined {
  return standbys(evidence).find((each) => each.name === name);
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

export function brokenAdvice({ name, lagBytes: lag }: MemberState, evidence: Evidence): Advice {
  const standby = standbyNamed(name, evidence);
  if (standby === undefined) return {};
  return {
    id: 'replication-broken',
    severity: standbys(evidence).some((each) => isStreaming(each, evidence) !== false) ? 'warning' : 'critical',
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

export function lagAdvice(name: string, lag: number, evidence: Evidence): Advice {
  const standby = standbyNamed(name, evidence);
  return standby === undefined ? {} : (paused(standby, evidence) ?? slowReplicaAdvice(standby, lag, evidence.cluster));
}

function slowReplicaAdvice({ name, status }: Standby, lag: number, cluster: string): Advice {
  const unreplayed = Math.min(lag, Math.max(0, (status.receivedLsn ?? 0) - (status.lsn ?? 0)));
  return {
    evidence: [`${sizeText(lag - unreplayed)} has not been received, and ${sizeText(unreplayed)} waits to be replayed`],
    fix:
      unreplayed > lag / 2
        ? `Replay is slow or blocked. End long queries on ${name}, and check its disk and recovery_min_apply_delay.`
        : `WAL arrives too slowly. Check the network to ${name}, and its disk.`,
    commands: [ctl('stats', 'connections', cluster, '--member', name), ctl('stats', 'replication', cluster)],
  };
}

/** Undefined without a running primary. */
export function synchronousStandbys(evidence: Evidence): readonly string[] | undefined {
  const status = runningLeader(evidence)?.status;
  if (status?.role !== 'primary') return undefined;
  return status.senders.filter(({ syncState }) => ['sync', 'quorum'].includes(syncState)).map(({ name }) => name);
}

export function synchronousAdvice(wanted: number, isStrict: boolean, evidence: Evidence): Advice {
  const names = synchronousStandbys(evidence) ?? [];
  return {
    severity: names.length === 0 ? 'critical' : 'warning',
    evidence: [
      `synchronous_node_count is ${wanted}, and synchronous_mode_strict is ${isStrict}`,
      `synchronous standbys: ${names.join(', ') || 'none'}`,
    ],
    fix: 'Start or repair the replicas, and check that they are not tagged nosync. If the cluster has too few, lower synchronous_node_count.',
    commands: [ctl('list', evidence.cluster)],
  };
}

export const pausedReplay: Check = (evidence) =>
  runningLeader(evidence) === undefined ? [] : standbys(evidence).flatMap((each) => paused(each, evidence) ?? []);
