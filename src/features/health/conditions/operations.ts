// What operators have started or left out, and what could not be checked.
import { durationText } from '../../../core/model/units.ts';
import { withReboots } from '../../../core/operations/host-update.ts';
import { isUnfinished, type OperationRecord, operationText, phaseText } from '../../../core/operations/record.ts';
import { type Condition, type Conditions, eachServer, type Symptom, wholeCluster } from '../condition.ts';
import { bySetup, ctl, sentence } from '../fixes.ts';
import { inspected, isPaused, RUNS_PATRONI, PARTLY_READ, type Snapshot } from '../snapshot.ts';

const FORGOTTEN_MS = 3_600_000;

export const OPERATION_CONDITIONS = {
  operation_forgotten: {
    title: 'operation unfinished for an hour',
    severity: 'warning',
    about: 'cluster',
    ids: ['operation-unfinished'],
    hint: 'resume or undo it',
    // `update_stopped` reports the update of a host.
    detect: operations(
      false,
      unfinished,
      ({ kind, started_at: start, ended_at: end = start }, nowMs) =>
        kind !== 'host update' && nowMs - Date.parse(end) >= FORGOTTEN_MS,
    ),
  },
  operation_unfinished: {
    title: 'operation unfinished',
    severity: 'warning',
    about: 'cluster',
    quiet: 'covered',
    coveredBy: ['operation_forgotten'],
    hint: 'resume or undo it',
    detect: operations(false, unfinished),
  },
  operation_running: {
    title: 'operation running',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'let it finish before you act on findings that it may have caused',
    detect: operations(true, (record, cluster) => ({
      summary: `${operationText(record)} is in progress`,
      commands: [ctl('operations', 'follow', record.id, '--cluster', cluster)],
    })),
  },
  paused_too_long: {
    title: 'maintenance mode left on',
    severity: 'warning',
    about: 'cluster',
    ids: ['maintenance-mode'],
    hint: 'run "kornakctl resume" when the work is done',
    heldWith: 'no_primary',
    // An observer that has just started does not know how long it has been on.
    detect: wholeCluster((snapshot) => {
      const { view, history: { pausedMs = 0 } = {}, limits } = snapshot;
      if (!isPaused(snapshot)) return view && [];
      return pausedMs < limits.pauseAgeMs
        ? undefined
        : [pause(`has been in maintenance mode for ${durationText(pausedMs)}`, snapshot)];
    }),
  },
  maintenance_mode: {
    title: 'maintenance mode',
    severity: 'warning',
    about: 'cluster',
    quiet: 'covered',
    coveredBy: ['paused_too_long'],
    hint: 'end maintenance mode when your work is done',
    detect: wholeCluster((snapshot) => (isPaused(snapshot) ? [pause('is in maintenance mode', snapshot)] : [])),
  },
  checks_incomplete: {
    title: 'checks incomplete',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'correct the cause, such as wrong REST API credentials, and run doctor again. If a request timed out, raise --timeout',
    detect: wholeCluster(({ skipped = [] }) => {
      const evidence = [...new Set(skipped.map(({ reason }) => reason))].filter(
        (reason) => reason !== RUNS_PATRONI && reason !== PARTLY_READ,
      );
      const summary = 'some checks could not run, so problems may have been missed';
      return evidence.length === 0 ? [] : [{ summary, evidence, commands: [] }];
    }),
  },
  queries_failed: {
    title: 'monitoring queries failed',
    severity: 'info',
    about: 'member',
    ids: ['checks-incomplete'],
    quiet: 'advice',
    hint: 'run doctor again',
    detect: eachServer(({ member, query_errors: errors = [], schema }) => {
      const evidence = [...errors, ...(schema?.errors ?? [])];
      const summary = `some queries on ${member} failed, so problems may have been missed`;
      return evidence.length === 0 ? [] : [{ summary, evidence, commands: [] }];
    }),
  },
  no_alert_channel: {
    title: 'no alert channel',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'unless Prometheus or "kornakctl check" watches the cluster, set kornak.alerts.channels in the file of every member',
    detect: wholeCluster((snapshot) => {
      const names = inspected(snapshot).flatMap(({ name, alert_channels: count }) => (count === 0 ? [name] : []));
      const summary = `no alert channel is active on ${names.join(', ')}, so no notification is sent from there`;
      return names.length === 0 ? [] : [{ summary, ...bySetup(snapshot, 'Add alerts.channels to the cluster file.') }];
    }),
  },
} satisfies Conditions;

function operations(
  isRunning: boolean,
  describe: (record: OperationRecord, cluster: string) => Symptom,
  counts = (_record: OperationRecord, _nowMs: number): boolean => true,
): Condition['detect'] {
  return wholeCluster(
    ({ cluster, operations: records, nowMs }) =>
      records &&
      withReboots(records, nowMs)
        .filter((record) => isUnfinished(record) && (record.state === 'running') === isRunning && counts(record, nowMs))
        .map((record) => ({
          topic: record.id,
          evidence: [phaseText(record), record.problem?.message ?? ''].filter((text) => text !== ''),
          ...describe(record, cluster),
        })),
  );
}

function unfinished(record: OperationRecord, cluster: string): Symptom {
  return {
    summary: `${operationText(record)} has stopped halfway, and blocks other operations`,
    fix: sentence(record.recovery ?? 'resume or undo it'),
    commands: [ctl('operations', 'show', record.id, '--cluster', cluster)],
  };
}

function pause(state: string, { cluster }: Snapshot): Symptom {
  return {
    topic: 'pause',
    summary: `the cluster ${state}, so there is no automatic failover`,
    evidence: ['pause is true in the cluster configuration'],
    commands: [ctl('resume', cluster)],
  };
}
