// Stores and publishes the outcome of an operation.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { logFailure, featureProblem } from '../../host/problem-of.ts';
import { changeState, type RepositoryState } from '../records.ts';
import type { RunRecord } from '../../repository/status.ts';
import type { Operation } from './start.ts';

/** The work fills this in as it proceeds, so that a failure is recorded with it too. */
export interface Findings {
  member: string;
  label?: string | undefined;
  state?: Partial<RepositoryState>;
}

const KINDS = {
  backup: { field: 'last_attempt', passed: 'backup.finished', failed: 'backup.failed' },
  verify: { field: 'last_verify', passed: 'backup.verified', failed: 'backup.verify_failed' },
  drill: { field: 'last_drill', passed: 'backup.drill_passed', failed: 'backup.drill_failed' },
  // Apart from the others, so that it cannot hide a failed drill of the latest backup.
  'drill of a kept backup': { field: 'last_kept_drill', passed: 'backup.drill_passed', failed: 'backup.drill_failed' },
} as const;

/** `work` returns its result and a sentence for the event. An operation that an operator cancels is not recorded. */
export async function recorded<Result extends object>(
  { setup, watcher, deadline }: Operation,
  kind: keyof typeof KINDS,
  work: (findings: Findings) => Promise<readonly [Result, string]>,
): Promise<Result & RunRecord> {
  const { context } = setup;
  const { field, passed, failed } = KINDS[kind];
  const startedAt = new Date().toISOString();
  const startedAtMs = context.clock.bootMs();
  const id = setup.id;
  const findings: Findings = { member: context.name };
  const store = async (problem?: RunRecord['problem']): Promise<RunRecord> => {
    const { member, label, state } = findings;
    const times = { started_at: startedAt, finished_at: new Date().toISOString() };
    const record = {
      ok: problem === undefined,
      member,
      ...times,
      duration_ms: Math.round(context.clock.bootMs() - startedAtMs),
      label,
      problem,
    };
    const change = {
      ...state,
      [field]: record,
      ...(kind === 'drill' && record.ok && { last_successful_drill: record }),
    };
    await changeState(context.keys, id, change).catch((error: unknown) => logFailure(context.log, 'backup', error));
    if (state !== undefined) await watcher.inspect().catch(() => undefined);
    return record;
  };
  try {
    const [result, text] = await work(findings);
    const record = await store();
    context.publish({ kind: passed, text, evidence: { label: record.label ?? null, duration_ms: record.duration_ms } });
    return { ...result, ...record };
  } catch (error) {
    const { aborted, reason } = deadline.signal as { readonly aborted: boolean; readonly reason: unknown };
    const problem = featureProblem('backup', aborted ? reason : error);
    if (context.signal.aborted || problem.code === HOST_ERRORS.taskCancelled.code) throw error;
    // Nothing was tried. The status reports the restart while it is pending, and a record would go on advising it afterwards.
    if (problem.code === BACKUP_ERRORS.restartPending.code) throw error;
    await store(problem);
    context.publish({ kind: failed, text: `${kind} failed: ${problem.message}`, problem, level: 'ERROR' });
    throw error;
  }
}
