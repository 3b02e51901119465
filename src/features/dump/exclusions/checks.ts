// Leaves out a check that is written inside its table or its domain. It is created with that, and dropped before the rows arrive.
import { identifier } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import type { ArchiveEntry, Entries } from '../../import/load/archive.ts';
import type { Load } from '../../import/load/run.ts';
import { asSuperuser } from '../../import/target.ts';
import { familyOf } from '../table/entries.ts';
import { qualified } from '../table/parts.ts';
import type { Excludable } from './names.ts';

export interface Check {
  /** The table or the domain. */
  readonly entry: ArchiveEntry;
  readonly name: string;
}

/** A partition repeats the checks of its parent, and can lose them only with it. Any other object is returned as it is. */
export function declarationOf(objects: readonly Excludable[], object: Excludable): Excludable {
  if (object.check === undefined || object.entry.type !== 'TABLE') return object;
  const inherited = objects.find(
    ({ check, entry }) => check === object.check && entry.type === 'TABLE' && object.entry.needs.includes(entry.id),
  );
  return inherited === undefined ? object : declarationOf(objects, inherited);
}

export function commentsOn(entries: Entries, { entry, name: check }: Check): Entries {
  const tables = new Set(familyOf(entries, [entry]).map(({ id }) => id));
  return entries.filter(
    ({ type, name, needs }) =>
      type === 'COMMENT' &&
      [check, identifier(check)].some((written) => name.startsWith(`CONSTRAINT ${written} ON `)) &&
      needs.some((id) => tables.has(id)),
  );
}

/** The restore of one table has not created every object. */
export async function dropChecks({ target, database, entries }: Load, checks: readonly Check[]): Promise<void> {
  const drop = async (query: Query): Promise<void> => {
    await query('SET synchronous_commit = local');
    for (const { entry, name } of checks)
      for (const holder of familyOf(entries, [entry]))
        if ((await query('select where to_regtype($1) is not null', [qualified(holder)])).length > 0)
          await query(
            `ALTER ${holder.type === 'DOMAIN' ? 'DOMAIN' : 'TABLE'} ${qualified(holder)} DROP CONSTRAINT IF EXISTS ${identifier(name)}`,
          );
  };
  if (checks.length > 0) await asSuperuser(target, drop, database);
}
