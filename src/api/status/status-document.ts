import type { Sent } from '../agent-api.ts';
import { settingsFields } from '../../core/layout/member-key.ts';
import type { MemberData, SettingsStatus } from '../../core/model/cluster.ts';
import { hasWatchdogFailed } from '../../core/model/watchdog.ts';
import type { Sender, SqlStatus } from '../../core/model/local-postgres.ts';
import type { LogBacklog } from '../../ports/log.ts';
import { forAnyone, restartReasonForAnyone } from './for-anyone.ts';
import type { Situation } from './situation.ts';
import { isWorkAdvancing, workText } from '../../core/model/long-work.ts';
import type { Observation } from '../../core/model/observation.ts';

/** The document of `GET /patroni` and of every health check. The order of its fields matches Patroni. */
export function statusDocument(
  situation: Situation,
  { waiting, lost }: LogBacklog = { waiting: 0, lost: 0 },
): Readonly<Record<string, unknown>> {
  const { sql, role, state } = situation;
  return {
    state,
    ...(sql === undefined ? { role } : sqlFields(sql, situation)),
    ...clusterFields(situation),
    logger_queue_size: waiting > 2 ? waiting : undefined,
    logger_records_lost: lost > 0 ? lost : undefined,
    kornak: healingFields(situation),
  };
}

function sqlFields(
  sql: SqlStatus,
  { role, syncStandby, replicationState }: Situation,
): Readonly<Record<string, unknown>> {
  return {
    postmaster_start_time: shownTime(sql.startedAt),
    role,
    server_version: sql.serverVersion,
    xlog: positions(sql),
    ...(syncStandby === undefined ? {} : { [syncStandby]: true }),
    timeline: sql.timeline,
    replication_state: replicationState,
    replication: sql.senders.length === 0 ? undefined : sql.senders.map(senderFields),
  };
}

function positions(sql: SqlStatus): Readonly<Record<string, unknown>> {
  if (sql.kind === 'primary') return { location: sql.flushLsn };
  return {
    received_location: sql.receivedLsn,
    replayed_location: sql.replayedLsn,
    replayed_timestamp: sql.replayedAt === null ? null : shownTime(sql.replayedAt),
    paused: sql.replayPaused,
  };
}

/** PostgreSQL's timestamp format, which Patroni's clients parse. */
function shownTime(iso: string): string {
  return iso.replace('T', ' ');
}

function senderFields(sender: Sender): Readonly<Record<string, unknown>> {
  return {
    usename: sender.user,
    application_name: sender.name,
    client_addr: sender.clientAddress,
    state: sender.state,
    sync_state: sender.syncState,
    sync_priority: sender.syncPriority,
  };
}

/** Kornak's own fields. They are omitted if there is nothing to report. */
function healingFields({ healing, observation, isTestingSettings }: Situation): unknown {
  const { progress } = observation.job ?? {};
  const job = progress === undefined ? undefined : { progress: progress.text, percent: progress.percent };
  const settings = settingsTrouble(observation.self.settings);
  const work = workFields(observation);
  const testing = isTestingSettings || undefined;
  if ([healing, job, work, settings, testing].every((each) => each === undefined)) return undefined;
  const { rung, tries, why } = healing ?? {};
  return forAnyone({
    healing: healing === undefined ? undefined : { rung, try: tries, why },
    job,
    work,
    settings,
    testing_settings: testing,
  });
}

export function workFields({ postgres: { work }, nowMs }: Observation): Sent<'GET /kornak/explain'>['work'] {
  return work && { text: workText(work, nowMs), advancing: isWorkAdvancing(work, nowMs) };
}

function settingsTrouble(status: SettingsStatus | undefined): unknown {
  if (status === undefined || (status.refused ?? status.refusedLocal ?? status.corrected) === undefined)
    return undefined;
  return settingsFields(status);
}

/** A member without a valid configuration publishes `nofailover`. Patroni and the election go by this response. */
function shownTags({ self }: Observation, member: Situation['member']): unknown {
  const tags = member?.tags?.['nofailover'] === true ? { ...self.tags, nofailover: true } : self.tags;
  return Object.keys(tags).length === 0 ? undefined : forAnyone(tags);
}

function clusterFields({
  observation,
  view,
  isPaused,
  isFailsafe,
  storeSeenAtS,
  member,
}: Situation): Readonly<Record<string, unknown>> {
  const { self, postgres } = observation;
  return {
    pause: isPaused ? true : undefined,
    cluster_unlocked: view?.leader === undefined ? true : undefined,
    failsafe_mode_is_active: isFailsafe ? true : undefined,
    dcs_last_seen: storeSeenAtS,
    site: self.site,
    tags: shownTags(observation, member),
    database_system_identifier: postgres.data.kind === 'cluster' ? postgres.data.control.systemId : undefined,
    pending_restart: member?.pendingRestart,
    pending_restart_reason: restartReasonForAnyone(member?.pendingRestartReason),
    patroni: { version: self.version, scope: self.scope, name: self.name },
    scheduled_restart: plannedRestart(member),
    watchdog_failed: hasWatchdogFailed(observation) ? true : undefined,
  };
}

/** Omits `postmaster_start_time`, which is only for the member's own use. */
function plannedRestart(member: MemberData | undefined): unknown {
  const { postmaster_start_time: _, ...planned } = member?.scheduledRestart ?? {};
  return member?.scheduledRestart === undefined ? undefined : planned;
}

/** The status before the first HA cycle, when only the name and the scope are known. */
export function unknownStatus(name: string, scope: string): Readonly<Record<string, unknown>> {
  return {
    state: 'starting',
    role: 'uninitialized',
    cluster_unlocked: true,
    dcs_last_seen: 0,
    patroni: { scope, name },
  };
}
