import { isNeverLeader } from '../../core/model/tags.ts';
import { localEndOf } from '../../core/explain/local-end.ts';
import type { WalPosition } from '../../core/model/lsn.ts';
import type { ControlData } from '../../core/model/local-postgres.ts';
import type { Observation } from '../../core/model/observation.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Handler, Sent } from '../agent-api.ts';
import { errorText, json } from '../http/answer.ts';
import type { Situation } from './situation.ts';
import { walReportFields } from '../../core/layout/wal-fields.ts';
import { forAnyone } from './for-anyone.ts';

/** The pg_control data and the best known WAL position, for choosing a leader after an outage. */
export const getRecovery: Handler<'GET /kornak/recovery'> = (_, { runtimeApi, situation, scope, name }) => {
  const snapshot = runtimeApi.snapshot();
  if (situation === undefined || snapshot === undefined) return errorText(503, API_ERRORS.starting());
  const { observation } = situation;
  const { data } = observation.postgres;
  const control = data.kind === 'cluster' ? data.control : undefined;
  const { position, isExact } = reachOf(situation, control);
  return json(200, {
    scope,
    member: name,
    data: data.kind,
    server: serverOf(situation),
    control: control && controlFields(control),
    timeline: position?.timeline,
    lsn: position?.lsn,
    exact: isExact,
    promote_command: observation.postgres.manualPromotion,
    wal: walReportFields(situation.member?.kornak?.wal),
    was_primary: wasPrimary(control, observation),
    tags: forAnyone(observation.self.tags),
    never_leader: isNeverLeader(observation.self.tags),
    rule: snapshot.rule,
    why: forAnyone({ why: snapshot.why }).why,
    store: observation.cluster.kind === 'seen' ? undefined : observation.cluster.why,
    age_ms: Math.round(situation.ageMs),
    failsafe_leader: failsafeLeaderOf(situation),
    // Lets kornakctl find the other members while etcd is unreachable.
    known_members: Object.fromEntries((situation.lastView?.members ?? []).map((it) => [it.name, it.data.apiUrl])),
  });
};

function failsafeLeaderOf({ isFailsafe, observation: { lease, grant, self } }: Situation): string | undefined {
  if (!isFailsafe) return undefined;
  return lease.kind !== 'held' && grant.kind === 'given' ? grant.leader : self.name;
}

function serverOf({ sql, observation }: Situation): string {
  if (sql !== undefined) return sql.kind;
  if (observation.postgres.data.kind !== 'cluster') return 'no data';
  return observation.postgres.postmaster === undefined ? 'down' : 'starting';
}

function controlFields(control: ControlData): Sent<'GET /kornak/recovery'>['control'] {
  return {
    state: control.state,
    system_identifier: control.systemId,
    checkpoint_lsn: control.checkpointLsn,
    checkpoint_timeline: control.checkpointTimeline,
    min_recovery_end_lsn: control.minRecoveryEndLsn,
    min_recovery_end_timeline: control.minRecoveryEndTimeline,
  };
}

interface Reach {
  readonly position?: WalPosition;
  readonly isExact: boolean;
}

/** A stopped standby or a crashed server may have more WAL on disk than pg_control shows. */
function reachOf({ sql, member }: Situation, control: ControlData | undefined): Reach {
  const readable = member?.kornak?.wal?.end;
  if (readable !== undefined) return { position: readable, isExact: true };
  if (sql?.kind === 'primary') return { position: { timeline: sql.timeline, lsn: sql.flushLsn }, isExact: true };
  if (sql?.kind === 'standby')
    return { position: { timeline: sql.timeline, lsn: sql.receivedLsn }, isExact: sql.replayedAll };
  if (control === undefined) return { isExact: false };
  const end = localEndOf(control);
  if (end !== undefined) return { position: end.position, isExact: end.cleanPrimary };
  return { position: { timeline: control.checkpointTimeline, lsn: control.checkpointLsn }, isExact: false };
}

function wasPrimary(control: ControlData | undefined, { postgres }: Observation): boolean {
  if (control === undefined || postgres.data.kind !== 'cluster' || postgres.data.standbySignal) return false;
  return control.state !== 'in archive recovery' && control.state !== 'shut down in recovery';
}
