// Compares the rows of the source's relations with those of their copies.
import type { Query } from '../../feature.ts';
import { BEGIN_SNAPSHOT, type Copy, jobsOf, joinSnapshot } from '../copy/tables.ts';
import { atSource } from '../source/session.ts';
import { asOwner } from '../staging/staging.ts';
import { inParallel } from '../target.ts';
import { byKey, holdsRows, readInventory, type Relation } from './inventory.ts';
import { checksumsOf, countRows } from './measure.ts';
import {
  type Choices,
  type RelationFinding,
  isExcluded,
  judgeRows,
  judgeUncompared,
  obstacleOf,
  type Pair,
} from './verdict.ts';

/** Starts the transactions in which both sessions must see the same rows of a table. Returns false to skip the table. */
export type Align = (source: Query, here: Query, table: Relation) => Promise<boolean>;

/** So much data can be read without noticeably lengthening the time in which writes are stopped. */
export const SMALL_BYTES = 16 * 2 ** 20;

export async function pairsOf(copy: Copy, relations: readonly Relation[]): Promise<readonly Pair[]> {
  const here = byKey(await asOwner(copy, copy.loader, readInventory));
  return relations.map((theirs) => ({ theirs, ours: here.get(theirs.key) }));
}

/** Changes when the copy is written to. */
export function localStamp({ ours }: Pair): string {
  return `${ours?.file}/${ours?.writes}`;
}

export function inSnapshot(snapshot?: string): Align {
  return (source, here) => Promise.all([joinSnapshot(source, snapshot), here(BEGIN_SNAPSHOT)]).then(() => true);
}

/** A large table is taken to have rows, and one that the user has excluded is not read. */
export async function describeUncompared(choices: Choices, source: Query, pair: Pair): Promise<RelationFinding> {
  const { theirs } = pair;
  const isCounted = holdsRows(theirs) && theirs.bytes <= SMALL_BYTES && !isExcluded(choices, theirs);
  return judgeUncompared(choices, pair, isCounted ? await countRows(source, theirs) : undefined);
}

/** Each finding gets the stamp that its pair had before the comparison. */
export async function compareRows(
  copy: Copy,
  pairs: readonly Pair[],
  align: Align,
  stampOf = localStamp,
): Promise<readonly RelationFinding[]> {
  const { request, loader } = copy;
  const findings: RelationFinding[] = [];
  const compare = async (source: Query, here: Query, pair: Pair): Promise<RelationFinding | undefined> => {
    const { theirs: table } = pair;
    copy.progress({ phase: 'comparing rows', detail: table.name, fraction: findings.length / pairs.length });
    if (obstacleOf(pair) !== undefined) return describeUncompared(copy, source, pair);
    if (!(await align(source, here, table))) return undefined;
    const [theirs, ours] = await Promise.all([checksumsOf(source, table, request), checksumsOf(here, table, request)]);
    await Promise.all([source('COMMIT'), here('COMMIT')]);
    return { ...judgeRows(pair, theirs, ours), stamp: stampOf(pair) };
  };
  await inParallel(copy, { items: pairs, jobs: jobsOf(copy) }, (worker, queue) =>
    atSource(worker, request, (source) =>
      asOwner(worker, loader, async (here) => {
        for (const pair of queue) {
          const finding = await compare(source, here, pair);
          if (finding !== undefined) findings.push(finding);
        }
      }),
    ),
  );
  return findings;
}
