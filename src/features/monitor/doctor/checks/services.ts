// Proxies and backups. Their features diagnose them, and doctor passes that on.
import { durationText } from '../../../../core/model/units.ts';
import { BACKUP_ERRORS } from '../../../../errors/features/backup.ts';
import type { Problem } from '../../../../errors/problem.ts';
import type { BackupEntry } from '../../../backup/status.ts';
import type { ProxyStatus } from '../../../routing/status.ts';
import { type Evidence, isPrimary, thresholdsOf } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Advice, type Check, commandsIn, ctl, sentence } from './check.ts';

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

function awaitsFirstBackup({ backup }: Evidence): boolean {
  return backup?.last_attempt === null && backup.listing?.backups.length === 0;
}

function backupFinding(problem: Problem, evidence: Evidence): Finding {
  const { backup, cluster } = evidence;
  const { code } = problem;
  // Every new cluster is in this state for a minute.
  const isExpected = code === BACKUP_ERRORS.noBackup.code && awaitsFirstBackup(evidence);
  const { message, hint } = isExpected ? FIRST_BACKUP : problem;
  return {
    id: 'backup-problem',
    severity: CRITICAL.has(code) && !isExpected ? 'critical' : 'warning',
    member: null,
    summary: `backups: ${message}`,
    evidence: [
      `${backup?.member} reports ${code}`,
      `last usable backup: ${backup?.last_backup?.finished_at ?? 'none'}`,
    ],
    fix: sentence(hint),
    commands: [...(HAS_STEPS.has(code) ? commandsIn(hint, cluster) : []), ctl('backup', 'status', cluster)],
  };
}

/** For a condition that the backup feature reports as a problem with this code. */
export function backupAdvice(code: string | undefined): (evidence: Evidence) => Advice {
  return (evidence) => {
    const problem = evidence.backup?.problems.find((each) => each.code === code);
    return problem === undefined ? { id: 'backup-problem' } : backupFinding(problem, evidence);
  };
}

export function backupAgeAdvice({ label, finished_at: at }: BackupEntry, evidence: Evidence): Advice {
  return {
    id: 'backup-old',
    evidence: [
      `${label} finished at ${at}`,
      `kornak.alerts.backup_age is ${durationText(thresholdsOf(evidence).backupAgeMs)}`,
    ],
    fix: 'Take a backup now, and check kornak.backup.schedule.',
    commands: [ctl('backup', 'create', evidence.cluster)],
  };
}

const backups: Check = (evidence) => {
  const isArchivingReported = evidence.members.some(
    (member) => isPrimary(member) && member.inspection?.facts.postgres?.archiver.is_failing,
  );
  return (evidence.backup?.problems ?? [])
    .filter(({ code }) => code !== BACKUP_ERRORS.archivingFails.code || !isArchivingReported)
    .map((problem) => backupFinding(problem, evidence));
};

export const SERVICE_CHECKS: readonly Check[] = [proxies, backups];
