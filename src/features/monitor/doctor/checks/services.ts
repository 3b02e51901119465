// Proxies and backups. Their features diagnose them, and doctor passes that on.
import { BACKUP_ERRORS } from '../../../../errors/features/backup.ts';
import type { ProxyStatus } from '../../../routing/status.ts';
import { isPrimary } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Check, commandsIn, ctl, sentence } from './check.ts';

const NAMES = { haproxy: 'HAProxy', pgbouncer: 'PgBouncer' } as const;

function proxyFinding(proxy: ProxyStatus, primary: string | undefined, cluster: string): Finding | undefined {
  const name = `${NAMES[proxy.kind]} on ${proxy.router}`;
  const status = ctl('routing', 'status', cluster);
  const { problem, state, writesTo } = proxy;
  if (state === 'offline')
    return {
      id: 'proxy-offline',
      severity: 'warning',
      member: null,
      summary: `${name} is no longer being updated`,
      evidence: [
        `the router on ${proxy.router} has stopped reporting; it last sent writes to ${writesTo ?? 'no member'}`,
      ],
      fix: `Start the agent or the router on ${proxy.router}. If that proxy is gone for good, forget it.`,
      commands: [status, ctl('routing', 'forget', proxy.router, cluster)],
    };
  const isMisrouted = primary !== undefined && writesTo !== undefined && writesTo !== primary;
  if (problem === undefined && !isMisrouted) return undefined;
  return {
    id: 'proxy-failing',
    severity: 'critical',
    member: null,
    summary: isMisrouted ? `${name} sends writes to ${writesTo} instead of ${primary}` : `${name} is not working`,
    evidence: [problem === undefined ? `its address is ${proxy.address}` : `${problem.code}: ${problem.message}`],
    fix: sentence(problem?.hint ?? `if this lasts, read the log of the router on ${proxy.router}`),
    commands: [...commandsIn(problem?.hint ?? ''), status],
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

const backups: Check = ({ backup, cluster, members }) => {
  const isArchivingReported = members.some(
    (member) => isPrimary(member) && member.inspection?.facts.postgres?.archiver.is_failing,
  );
  return (backup?.problems ?? [])
    .filter(({ code }) => code !== BACKUP_ERRORS.archivingFails.code || !isArchivingReported)
    .map(({ code, message, hint }) => ({
      id: 'backup-problem',
      severity: CRITICAL.has(code) ? 'critical' : 'warning',
      member: null,
      summary: `backups: ${message}`,
      evidence: [
        `${backup?.member} reports ${code}`,
        `last usable backup: ${backup?.last_backup?.finished_at ?? 'none'}`,
      ],
      fix: sentence(hint),
      commands: [...new Set([...commandsIn(hint), ctl('backup', 'status', cluster)])],
    }));
};

export const SERVICE_CHECKS: readonly Check[] = [proxies, backups];
