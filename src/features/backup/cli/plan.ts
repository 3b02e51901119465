// Says what a backup will expire, before it starts.
import { callFeature } from '../../../client/feature-client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { endDryRun } from '../../../ctl/confirm-plan.ts';
import type { Session } from '../../../ctl/session.ts';
import { timeToText } from '../../../ctl/typed-time.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { BackupPlan } from '../../repository/status.ts';
import { BACKUP_API } from '../api.ts';
import type { OperationFlags } from '../commands.ts';

const ANNOUNCE_MS = 10_000;
const DRY_RUN_MS = 60_000;

function readPlan(session: Session, leader: Member, flags: OperationFlags, budgetMs: number): Promise<BackupPlan> {
  const { repo = 'first', type = 'full' } = flags;
  return callFeature(session, leader, { ...BACKUP_API.plan, params: { repo, type }, budgetMs });
}

export function holdLines(keptUntil: string | undefined): readonly string[] {
  if (keptUntil === undefined) return [];
  return [
    `Backups from before the last restore are kept until ${timeToText(keptUntil)} (retention.days_after_restore)`,
  ];
}

export async function showBackupPlan(session: Session, leader: Member, flags: OperationFlags): Promise<number> {
  const { terminal } = session;
  const plan = await readPlan(session, leader, flags, DRY_RUN_MS);
  if (flags.json === true) {
    terminal.out(JSON.stringify({ ...plan, dry_run: true, ok: true }));
    return 0;
  }
  for (const line of holdLines(plan.history_kept_until)) terminal.out(line);
  return endDryRun(
    terminal,
    `take a backup of type ${plan.type}, and then expire ${plan.expires.join(', ') || 'nothing'}`,
  );
}

/** Never prevents the backup. */
export async function announceExpiry(session: Session, leader: Member, flags: OperationFlags): Promise<void> {
  const { terminal } = session;
  try {
    const { expires, spared, history_kept_until: keptUntil } = await readPlan(session, leader, flags, ANNOUNCE_MS);
    if (spared.length > 0) for (const line of holdLines(keptUntil)) terminal.talk(line);
    if (expires.length > 0) terminal.talk(`If this backup succeeds, it will expire ${expires.join(', ')}`);
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    const { code, message } = error.problem;
    // The backup itself reports what is wrong with the repository.
    if (!code.startsWith('KN01')) terminal.talk(`Warning: could not find out which backups will expire: ${message}`);
  }
}
