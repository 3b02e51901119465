// What ties the tables that return to live ones: foreign keys, a partition's parent, and sequences. pg_dump would copy those too early,
// or not at all.
import type { Query } from '../../feature.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { asSuperuser } from '../../import/target.ts';
import { selectRows } from '../../query.ts';
import type { Relation } from '../table/parts.ts';
import type { Origin, Transfer } from '../table/transfer.ts';
import type { LockingStep } from './brief-locks.ts';
import { DEFAULT_VALUE, type Dependents } from './dependents.ts';
import { oidOf, relationObject } from './dropped.ts';
import { addStep, type Completion, dropStatement, type ForeignKey, readKeys, validateKey } from './keys.ts';
import { type Attachment, attachLater, shapeOfParent, takeAttachment } from './partition.ts';
import { sequenceSteps } from './sequences.ts';

/** What the copy's catalog says, with the final names. */
export interface Ties {
  readonly keys: readonly ForeignKey[];
  readonly attachments: readonly Attachment[];
  readonly sequences: readonly string[];
  readonly defaults: readonly LockingStep[];
  /** The materialized views that had rows, and the tables that were logged. */
  readonly filled: ReadonlyMap<string, string>;
  readonly logged: ReadonlySet<string>;
}

const DEFAULTS = `SELECT type || ' ' || identity AS name,
    format('ALTER TABLE ONLY %s ALTER %I SET DEFAULT %s;', adrelid::regclass, attname, pg_get_expr(adbin, adrelid)) AS sql
  FROM pg_attrdef d JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum), pg_identify_object(d.tableoid, d.oid, 0) WHERE d.oid = ANY ($1)`;
const FILLED = `SELECT oid::text, oid::regclass::text AS name FROM pg_class WHERE relkind = 'm' AND relispopulated`;
const LOGGED = `SELECT oid::text FROM pg_class WHERE oid = ANY ($1) AND relkind = 'r' AND relpersistence = 'p'`;

/** Runs in the copy, and leaves the tables there without a parent, and without foreign keys to or from other tables. */
export async function takeTies(
  query: Query,
  { target, database }: Transfer,
  tables: readonly (readonly Relation[])[],
  dependents: Dependents,
): Promise<Ties> {
  const parts = tables.flat();
  const sequences = await sequenceSteps(query, parts);
  const crossing = await readKeys(query, dependents.crossing);
  const returning = new Set(dependents.keys.map(oidOf));
  const drop = async (isInherited: boolean): Promise<void> => {
    for (const key of crossing) if (key.isInherited === isInherited) await query(dropStatement(key));
  };
  const roots = tables.flatMap((each) => each.slice(0, 1));
  const shapes = new Map<Relation, readonly string[]>();
  for (const table of roots) shapes.set(table, await shapeOfParent(query, table));
  await drop(false);
  const attachments: Attachment[] = [];
  const live: Origin['sql'] = (work) => asSuperuser(target, work, database);
  for (const [table, shape] of shapes) attachments.push(...(await takeAttachment(query, live, table, shape)));
  await drop(true);
  const defaults = dependents.attached.filter(({ type }) => type === DEFAULT_VALUE).map(oidOf);
  return {
    keys: crossing.filter(({ oid }) => returning.has(oid)),
    attachments,
    sequences,
    defaults: await selectRows<LockingStep>(query, DEFAULTS, [defaults]),
    filled: new Map((await query(FILLED)).map(({ oid, name }) => [relationObject({ oid: String(oid) }), String(name)])),
    logged: new Set((await query(LOGGED, [parts.map(({ oid }) => oid)])).map(({ oid }) => String(oid))),
  };
}

function inheritedKeys({ keys }: Ties, { table }: Attachment): readonly ForeignKey[] {
  return keys.filter((key) => key.isInherited && key.table === table);
}

/** For the end of the transaction that loads the tables. */
export function tyingSteps(ties: Ties, version: number): readonly LockingStep[] {
  return [
    ...ties.attachments.filter((it) => inheritedKeys(ties, it).length === 0),
    ...ties.keys.map((key) => addStep(key, version)),
    ...ties.defaults,
  ];
}

/** For after the commit. A key that refers to a partitioned table can be valid only once the partition is attached. */
export async function completeTies(ties: Ties, completion: Completion): Promise<readonly Unfinished[]> {
  const unfinished: Unfinished[] = [];
  for (const attachment of ties.attachments.filter((it) => inheritedKeys(ties, it).length > 0)) {
    const before = unfinished.length;
    for (const key of inheritedKeys(ties, attachment)) unfinished.push(...(await validateKey(key, completion)));
    unfinished.push(...(await attachLater(attachment, unfinished.length === before, completion)));
  }
  for (const key of ties.keys) if (!key.isInherited) unfinished.push(...(await validateKey(key, completion)));
  return unfinished;
}
