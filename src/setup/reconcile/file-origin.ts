// Compares the cluster file with the one that was applied last, and prepares the record of this apply.
import { operatorName } from '../../client/operator-identity.ts';
import { firstFew } from '../../core/basics/first-few.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import { CHECKOUT_ERRORS } from '../../errors/features/team.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { appliedHistory } from '../credentials/directory.ts';
import { keptFile } from '../installed/applied-file.ts';
import { changedSettings, type FileRecord, nextRecord, recordFor } from '../installed/file-record.ts';
import { readCheckout } from '../installed/git-history.ts';
import { type Staleness, stalenessOf } from '../installed/staleness.ts';
import type { LeavingHost } from '../observe/facts.ts';
import type { Secrets } from '../render/secrets.ts';

export interface OriginOptions {
  readonly file: string;
  readonly dryRun?: boolean | undefined;
  readonly allowOlderFile?: boolean | undefined;
}

interface Origin {
  /** What the nodes will have. Undefined if they keep a file that an earlier release applied. */
  readonly record: FileRecord | undefined;
  readonly warnings: readonly string[];
}

interface LastFile {
  readonly text: string;
  readonly appliedAt?: string | undefined;
  readonly record: FileRecord | undefined;
}

/** Throws Refusal if applying the file would undo a change that its checkout has not seen. A plan only warns. */
export async function checkOrigin(
  options: OriginOptions,
  spec: ClusterSpec,
  hosts: readonly LeavingHost[],
  stored: Secrets,
): Promise<Origin> {
  const { text = '' } = spec;
  const kept = keptFile(hosts);
  const last = kept && { ...kept, record: recordFor(kept.text, hosts) };
  if (last?.text === text) return { record: last.record, warnings: [] };
  const checkout = await readCheckout(options.file, last?.text ?? '');
  const origin = { by: operatorName(), appliedAtMs: Date.now(), committedAtMs: checkout?.committedAtMs };
  const record = nextRecord(text, last, origin);
  if (last === undefined) return { record, warnings: [] };
  const staleness = stalenessOf({ ...last, text, applied: last.text, history: appliedHistory(stored), checkout });
  if (staleness === 'current' || isOwnRevert(staleness, last)) return { record, warnings: [] };
  return { record, warnings: [warningOrRefusal(staleness, last, spec, options)] };
}

/** Taking back one's own change, such as by removing the node that it added, undoes nothing unknowingly. */
function isOwnRevert(staleness: Staleness, { record }: LastFile): boolean {
  return staleness === 'reverts' && record?.by === operatorName();
}

function warningOrRefusal(
  staleness: Exclude<Staleness, 'current'>,
  last: LastFile,
  { text = '', hosts: [first] }: ClusterSpec,
  { file, dryRun, allowOlderFile }: OriginOptions,
): string {
  const applied = appliedText(last);
  const settings = listed(changedSettings(last.text, text));
  if (staleness === 'reverts') return `This goes back to an earlier file. It replaces the one ${applied}.`;
  if (staleness === 'unknown')
    return `Setup cannot tell whether ${file} builds on the file ${applied}. Check that the plan undoes nothing: they differ in ${settings}.`;
  const problem = CHECKOUT_ERRORS.olderFile({ file, applied, settings, host: first?.address ?? '' });
  if (allowOlderFile === true) return `${problem.message}.`;
  if (dryRun === true) return `apply will refuse: ${problem.message}; ${problem.hint}.`;
  throw new Refusal(problem);
}

/** Completes "the file ...". */
function appliedText({ appliedAt, record }: LastFile): string {
  if (record === undefined) return `applied on ${appliedAt}`;
  const changes = record.changed.length === 0 ? '' : `, which changed ${listed(record.changed)}`;
  return `applied by ${oneLine(record.by)} on ${appliedAt}${changes}`;
}

function listed(settings: readonly string[]): string {
  return oneLine(firstFew(settings).join(', '));
}
