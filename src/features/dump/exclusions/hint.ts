// Adds to the error about one object the option that leaves that object out. Pure.
import { type ArchiveEntry, type Entries, withNeeded } from '../../import/load/archive.ts';
import { EntryFailure } from '../../import/load/run.ts';
import { findTable } from '../table/entries.ts';
import { declarationOf } from './checks.ts';
import { type Excludable, excludablesIn, isAddition, optionFor } from './names.ts';

const VIOLATED_CHECK = /(value for domain .* )?violates check constraint "(.*)"/;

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

/** `table` is set if only that is restored, so that leaving it out is no help. */
export function withExclusionHint(error: unknown, entries: Entries, table: string | undefined): unknown {
  if (!(error instanceof EntryFailure)) return error;
  const culprit = culpritOf(entries, error);
  const wanted = table === undefined ? undefined : findTable(entries, table);
  if (culprit === undefined || (culprit.entry === wanted && culprit.check === undefined)) return error;
  return new Error(`${error.message}\nTo restore without this object, add ${optionFor(culprit)}`);
}
