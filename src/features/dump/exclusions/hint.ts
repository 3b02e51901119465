// Adds to the error about one object the option that leaves that object out. Pure.
import { type ArchiveEntry, type Entries, withNeeded } from '../../import/load/archive.ts';
import { EntryFailure } from '../../import/load/run.ts';
import { findTable } from '../table/entries.ts';
import { declarationOf } from './checks.ts';
import { attachedIndexes } from './choose.ts';
import { type Excludable, excludablesIn, isAddition, optionFor } from './names.ts';

const VIOLATED_CHECK = /(value for domain .* )?violates check constraint "(.*)"/;
/** A single table gets its keys before its rows. */
const VIOLATED_KEY = /violates (?:unique|exclusion) constraint "(.*)"/;

/** The object that an entry is, or that it adds something to. */
function objectOf(objects: readonly Excludable[], entry: ArchiveEntry): Excludable | undefined {
  const { id, needs, name } = entry;
  const whole = objects.filter(({ check }) => check === undefined);
  if (!isAddition(entry)) return whole.find((it) => it.entry.id === id);
  const needed = whole.filter((it) => needs.includes(it.entry.id));
  return needed.find((it) => name === it.entry.name || name === `${it.entry.name} _RETURN`) ?? needed[0];
}

function culpritOf(entries: Entries, { entry, message }: EntryFailure): Excludable | undefined {
  const objects = excludablesIn(entries);
  const key = entry.section === 'data' ? VIOLATED_KEY.exec(message)?.[1] : undefined;
  const index = objects.find(
    ({ entry: it }) =>
      /^(INDEX|CONSTRAINT)$/.test(it.type) &&
      key !== undefined &&
      ` ${it.name}`.endsWith(` ${key}`) &&
      it.needs.some((id) => entry.needs.includes(id)),
  );
  if (index !== undefined) return index;
  const [, ofDomain, name] = (entry.section === 'data' && VIOLATED_CHECK.exec(message)) || [];
  const needed = new Set(withNeeded(entries, [entry]));
  // The table itself comes after the parents whose checks it inherits.
  const violated = objects.findLast(
    (it) =>
      name !== undefined &&
      it.check === name &&
      needed.has(it.entry) &&
      (ofDomain === undefined ? it.entry.type === 'TABLE' : ofDomain.includes(it.entry.name)),
  );
  return violated === undefined ? objectOf(objects, entry) : declarationOf(objects, violated);
}

/** Without the index of one partition, that of its parent would stay invalid, so the parent's is the one to leave out. */
function outermost(entries: Entries, object: Excludable | undefined): Excludable | undefined {
  if (object === undefined) return undefined;
  const parent = attachedIndexes(entries).find(({ child }) => child === object.entry)?.parent;
  return parent === undefined ? object : outermost(entries, objectOf(excludablesIn(entries), parent));
}

/** `table` is set if only that is restored, so that leaving it out is no help. */
export function withExclusionHint(error: unknown, entries: Entries, table: string | undefined): unknown {
  if (!(error instanceof EntryFailure)) return error;
  const culprit = outermost(entries, culpritOf(entries, error));
  const wanted = table === undefined ? undefined : findTable(entries, table);
  if (culprit === undefined || (culprit.entry === wanted && culprit.check === undefined)) return error;
  return new Error(`${error.message}\nTo restore without this object, add ${optionFor(culprit)}`);
}
