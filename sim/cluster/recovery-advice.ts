// What `kornakctl recover --plan` advises. The plan is the real one, and the members' answers come from their agents' snapshots.
import { localEndOf } from '../../src/core/explain/local-end.ts';
import { type RecoveryAdvice, recoveryAdvice } from '../../src/core/explain/recovery-advice.ts';
import { planRecovery, type RecoveryFacts } from '../../src/core/explain/recovery-plan.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';
import type { ControlData, SqlStatus } from '../../src/core/model/local-postgres.ts';
import type { Observation } from '../../src/core/model/observation.ts';
import { known } from '../../src/core/model/seen.ts';
import { failoverPriority, neverLeaderBecause } from '../../src/core/model/tags.ts';
import { WAL_PROBLEMS } from '../../src/core/model/wal-report.ts';
import type { SimMember } from './member.ts';

type Reach = Pick<RecoveryFacts, 'position' | 'isExact'>;

function reachOf(sql: SqlStatus | undefined, control: ControlData | undefined): Reach {
  if (sql?.kind === 'primary') return { position: { timeline: sql.timeline, lsn: sql.flushLsn }, isExact: true };
  if (sql !== undefined)
    return { position: { timeline: sql.timeline, lsn: sql.receivedLsn }, isExact: sql.replayedAll };
  const checkpoint = control && { timeline: control.checkpointTimeline, lsn: control.checkpointLsn };
  const end = control && localEndOf(control);
  return { position: end?.position ?? checkpoint, isExact: end?.cleanPrimary === true };
}

function factsOf({ self: { name, tags }, postgres }: Observation, view: ClusterView | undefined): RecoveryFacts {
  const sql = known(postgres.sql);
  const control = postgres.data.kind === 'cluster' ? postgres.data.control : undefined;
  const wal = view?.members.find((member) => member.name === name)?.data.kornak?.wal;
  const stopped = postgres.postmaster === undefined ? 'down' : 'starting';
  return {
    name,
    systemId: control?.systemId,
    controlState: control?.state,
    server: sql?.kind ?? (control === undefined ? 'no data' : stopped),
    ...reachOf(sql, control),
    wasPrimary: false,
    priority: failoverPriority(tags),
    walProblem: wal && WAL_PROBLEMS[wal.state],
    neverLeader: neverLeaderBecause(tags),
    why: undefined,
  };
}

export function adviceOf(reachable: readonly SimMember[]): RecoveryAdvice | undefined {
  const observations = reachable.flatMap(({ agent }) => agent?.snapshot()?.observation ?? []);
  const [view] = observations.flatMap(({ cluster }) => known(cluster) ?? []);
  const facts = observations.map((observation) => factsOf(observation, view));
  return recoveryAdvice(planRecovery(facts, view), facts, view);
}
