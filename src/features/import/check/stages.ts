// The stages of an import's check: before the copy, once the rows are copied, and before the database goes into service.
import type { Query } from '../../feature.ts';
import type { Compared } from '../api.ts';
import { completeData } from '../copy/last-steps.ts';
import type { Copy } from '../copy/tables.ts';
import type { Unfinished } from '../load/unfinished.ts';
import { atSource } from '../source/session.ts';
import { asOwner } from '../staging/staging.ts';
import { compareRows, inSnapshot, localStamp, pairsOf } from './compare.ts';
import { byKey, holdsRows, readInventory, type Relation } from './inventory.ts';
import { checksumsOf, countRows, nextValues } from './measure.ts';
import {
  type Check,
  type RelationFinding,
  isSkipped,
  judgeRows,
  judgeSequence,
  judgeUncompared,
  judgeView,
  obstacleOf,
  type Pair,
  summaryOf,
  verdictOf,
} from './verdict.ts';

/** Checks what the import will not copy. That needs only the extensions here, so the user hears of it before any long work. */
export function checkSkipped(copy: Copy): Promise<Check> {
  return atSource(copy, copy.request, async (source) => {
    const relations = (await readInventory(source)).filter((relation) => isSkipped(copy, relation));
    if (relations.length === 0) return { relations, findings: [], durationMs: 0 };
    const pairs = await pairsOf(copy, relations);
    const tables = pairs.filter(({ theirs }) => holdsRows(theirs));
    const progress: Copy['progress'] = (step) => copy.progress({ ...step, phase: 'checking what is not copied' });
    const findings = [
      ...(await compareRows({ ...copy, progress }, tables, inSnapshot())),
      ...(await asOwner(copy, copy.loader, (here) => compareDerived(copy, { source, here }, pairs))),
    ];
    return { relations, findings, durationMs: 0 };
  });
}

/** Compares all rows with the snapshot that the session `source` is in. Throws Refusal for a loss. */
export async function compareSnapshot(
  copy: Copy,
  source: Query,
  snapshot: string,
): Promise<{ readonly check: Check; readonly compared: Compared }> {
  const { clock } = copy.deadline;
  const startMs = clock.bootMs();
  const relations = await readInventory(source);
  const tables = relations.filter(holdsRows);
  const findings = await compareRows(copy, await pairsOf(copy, tables), inSnapshot(snapshot));
  const check = { relations, findings, durationMs: clock.bootMs() - startMs };
  // Rows that a skipped table has gained during the copy need not cost the copy if a finish follows, where the user can accept them.
  verdictOf(copy, { ...check, relations: tables.filter((table) => !copy.request.follow || !isSkipped(copy, table)) });
  return { check, compared: summaryOf({ ...check, relations: tables }) };
}

/** The next values of the sequences that are copied. */
export function sourceSequences(
  copy: Copy,
  source: Query,
  relations: readonly Relation[],
): ReturnType<typeof nextValues> {
  return nextValues(
    source,
    relations.filter((it) => it.kind === 'sequence' && it.isReadable && !isSkipped(copy, it)),
  );
}

/** Sets the sequences and refreshes the views, and adds them to the check. */
export async function completeAndCheck(
  copy: Copy,
  source: Query,
  check: Check,
): Promise<Check & { readonly unfilled: readonly Unfinished[] }> {
  const before = await sourceSequences(copy, source, check.relations);
  const unfilled = await completeData(copy, source);
  const relations = check.relations.filter(({ name }) => !unfilled.some(({ view }) => view === name));
  copy.progress({ phase: 'checking the complete copy' });
  const pairs = await pairsOf(copy, relations);
  const later = await asOwner(copy, copy.loader, async (here) => [
    ...(await compareDerived(copy, { source, here }, pairs, before)),
    ...(await compareWritten(copy, here, pairs, check.findings)),
  ]);
  return { ...check, relations, unfilled, findings: [...check.findings, ...later] };
}

/** Compares the sequences and the materialized views. `before` has the source's sequences from before they were copied. */
async function compareDerived(
  copy: Copy,
  { source, here }: Record<'source' | 'here', Query>,
  pairs: readonly Pair[],
  before?: ReadonlyMap<string, bigint>,
): Promise<readonly RelationFinding[]> {
  const findings: RelationFinding[] = [];
  const sequences: Relation[] = [];
  for (const pair of pairs.filter(({ theirs }) => !holdsRows(theirs))) {
    const { theirs, ours } = pair;
    if (ours === undefined || obstacleOf(pair) !== undefined) findings.push(judgeUncompared(copy, pair, undefined));
    else if (theirs.kind === 'sequence') sequences.push(theirs);
    else findings.push(judgeView(theirs, ...(await Promise.all([countRows(source, theirs), countRows(here, ours)]))));
  }
  const [after, copied] = await Promise.all([nextValues(source, sequences), nextValues(here, sequences)]);
  for (const sequence of sequences) {
    const theirs = after.get(sequence.key);
    const ours = copied.get(sequence.key);
    if (theirs !== undefined && ours !== undefined)
      findings.push(judgeSequence(sequence, before?.get(sequence.key) ?? theirs, ours, theirs));
  }
  return findings;
}

/** Reads the copies again that were written to since their comparison. Building an index or a view runs the source's functions. */
async function compareWritten(
  copy: Copy,
  here: Query,
  pairs: readonly Pair[],
  earlier: readonly RelationFinding[],
): Promise<readonly RelationFinding[]> {
  const found = byKey(earlier);
  const findings = [] as RelationFinding[];
  for (const pair of pairs) {
    const { theirs, ours } = pair;
    const { checksum, sums: generated, stamp, source_rows: sourceRows } = found.get(theirs.key) ?? {};
    if (checksum === undefined) continue;
    if (ours === undefined) findings.push(judgeUncompared(copy, pair, sourceRows));
    else if (stamp !== undefined && stamp !== localStamp(pair)) {
      await here(`BEGIN; ${ours.isReadable ? '' : `ALTER TABLE ONLY ${ours.name} NO FORCE ROW LEVEL SECURITY`}`);
      findings.push(judgeRows(pair, { checksum, generated }, await checksumsOf(here, theirs, copy.request)));
      await here('ROLLBACK');
    }
  }
  return findings;
}
