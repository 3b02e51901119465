// Proxies and backups. Their features diagnose them, and doctor passes that on.
import { durationText } from '../../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../../errors/features/backup.ts';
import type { ProxyStatus } from '../../../routing/status.ts';
import { isPrimary, thresholdsOf } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Check, commandsIn, ctl, sentence } from './check.ts';

const NAMES = { haproxy: 'HAProxy', pgbouncer: 'PgBouncer' } as const;

function proxyFinding(proxy: ProxyStatus, primary: string | undefined, cluster: string): Finding | undefined {
  const { problem, state, writesTo, router } = proxy;
  const name = `${NAMES[proxy.kind]} on ${router}`;
  const status = ctl('routing', 'status', cluster);
  if (state === 'offline')
    return {
      id: 'proxy-offline',
      severity: 'warning',
      member: null,
      summary: `${name} is no longer being updated`,
      evidence: [`the router on ${router} has stopped reporting about ${proxy.address}`],
      fix: `Start the agent or the router on ${router}. If that proxy is gone for good, forget it.`,
      commands: [status, ctl('routing', 'forget', router, cluster)],
    };
  const failing = { id: 'proxy-failing', severity: 'critical', member: null } as const;
  if (problem !== undefined)
    return {
      ...failing,
      summary: `${name} is not working`,
      evidence: [`${problem.code}: ${problem.message}`],
      fix: sentence(problem.hint),
      commands: [status],
    };
  if (primary === undefined || writesTo === undefined || writesTo === primary) return undefined;
  return {
    ...failing,
    summary: `${name} sends writes to ${writesTo} instead of ${primary}`,
    evidence: [`the router on ${router} reports this about ${proxy.address}`],
    fix: `If this lasts, read the log of the router on ${router}.`,
    commands: [status],
  };
}

const proxies: Check = ({ routing, cluster }) =>
  (routing?.proxies ?? []).flatMap((proxy) => proxyFinding(proxy, routing?.primary, cluster) ?? []);

/** With these, recent commits or all data could not be restored. */
const CRITICAL: ReadonlySet<string> = new Set(
  [BACKUP_ERRORS.noBackup, BACKUP_ERRORS.corrupt, BACKUP_ERRORS.walMissing, BACKUP_ERRORS.pageErrors].map(
    ({ code }) => code,
  ),
);

/** The commands in these hints always apply. Those in other hints are alternatives, or depend on a condition. */
const HAS_STEPS: ReadonlySet<string> = new Set(
  [
    BACKUP_ERRORS.noBackup,
    BACKUP_ERRORS.corrupt,
    BACKUP_ERRORS.walMissing,
    BACKUP_ERRORS.restartPending,
    BACKUP_ERRORS.recoveryFailed,
  ].map(({ code }) => code),
);

const FIRST_BACKUP = {
  message: 'the first backup has not been taken yet',
  hint: 'wait for the schedule to take it, or run "kornakctl backup create"',
};

const backups: Check = ({ backup, cluster, members }) => {
  const isArchivingReported = members.some(
    (member) => isPrimary(member) && member.inspection?.facts.postgres?.archiver.is_failing,
  );
  // Every new cluster is in this state for a minute.
  const awaitsFirstBackup = backup?.last_attempt === null && backup.listing?.backups.length === 0;
  return (backup?.problems ?? [])
    .filter(({ code }) => code !== BACKUP_ERRORS.archivingFails.code || !isArchivingReported)
    .map((problem) => {
      const isExpected = awaitsFirstBackup && problem.code === BACKUP_ERRORS.noBackup.code;
      return isExpected
        ? { ...problem, ...FIRST_BACKUP, isCritical: false }
        : { ...problem, isCritical: CRITICAL.has(problem.code) };
    })
    .map(({ code, message, hint, isCritical }) => ({
      id: 'backup-problem',
      severity: isCritical ? 'critical' : 'warning',
      member: null,
      summary: `backups: ${message}`,
      evidence: [
        `${backup?.member} reports ${code}`,
        `last usable backup: ${backup?.last_backup?.finished_at ?? 'none'}`,
      ],
      fix: sentence(hint),
      commands: [...(HAS_STEPS.has(code) ? commandsIn(hint, cluster) : []), ctl('backup', 'status', cluster)],
    }));
};

const backupAge: Check = (evidence) => {
  const { backup, cluster, nowMs } = evidence;
  const last = backup?.last_backup;
  const limitMs = thresholdsOf(evidence).backupAgeMs;
  const ageMs = last ? nowMs - Date.parse(last.finished_at) : 0;
  if (!last || ageMs <= limitMs) return [];
  return [
    {
      id: 'backup-old',
      severity: 'warning',
      member: null,
      summary: `the last usable backup is ${durationText(ageMs)} old`,
      evidence: [
        `${last.label} finished at ${last.finished_at}`,
        `kornak.alerts.backup_age is ${durationText(limitMs)}`,
      ],
      fix: 'Take a backup now, and check kornak.backup.schedule.',
      commands: [ctl('backup', 'create', cluster)],
    },
  ];
};

export const SERVICE_CHECKS: readonly Check[] = [proxies, backups, backupAge];
