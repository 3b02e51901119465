// Deletes backups and their WAL. pgBackRest decides which ones the retention allows.
import { KornakError } from '../../../errors/kornak-error.ts';
import { runPgBackRest } from '../pgbackrest/run.ts';
import { expiryRefusal, retentionArguments } from './choices.ts';
import type { Operation } from './coordinator.ts';

export interface ExpireRequest {
  /** Expire this backup and those that depend on it. */
  readonly label?: string | undefined;
  readonly isDryRun?: boolean;
}

export interface ExpireResult {
  readonly expired: readonly string[];
  readonly dry_run: boolean;
}

const LABEL = /\d{8}-\d{6}F(?:_\d{8}-\d{6}[DI])?/g;

export async function expireOnRequest(operation: Operation, request: ExpireRequest): Promise<ExpireResult> {
  const { setup, watcher } = operation;
  await setup.repository();
  const { coverage } = await watcher.inspect();
  watcher.assertReady();
  const refusal = expiryRefusal(coverage.backups, request.label);
  if (refusal !== undefined) throw new KornakError(refusal);
  return { expired: await expire(operation, request), dry_run: request.isDryRun === true };
}

/** Returns the labels of the expired backups. */
export async function expire(
  operation: Operation,
  { label, isDryRun = false }: ExpireRequest,
): Promise<readonly string[]> {
  const { setup, watcher, task, deadline } = operation;
  const labels = new Set(label === undefined ? [] : [label]);
  const backups = watcher.inspection?.coverage.backups ?? [];
  const retention = retentionArguments(backups, label, setup.context.settings().retention);
  task.progress({ phase: 'expiring old backups' });
  await runPgBackRest(await setup.repository(), {
    command: 'expire',
    args: [...retention, ...(label === undefined ? [] : [`--set=${label}`]), ...(isDryRun ? ['--dry-run'] : [])],
    deadline,
    onLine: (line) => {
      if (/INFO: .*\bexpire (adhoc|full|diff|time-based) backup/.test(line))
        for (const [found] of line.matchAll(LABEL)) labels.add(found);
    },
  });
  const expired = [...labels].toSorted();
  if (isDryRun || expired.length === 0) return expired;
  setup.context.publish({
    kind: 'backup.expired',
    text: `expired ${expired.join(', ')}`,
    evidence: { backups: expired.length },
  });
  await watcher.inspect();
  return expired;
}
