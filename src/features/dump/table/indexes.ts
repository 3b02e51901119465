// The SQL that builds the plain indexes of a restored table in the live database. One that fails does not end the transaction. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { type Entries, entryName, isPlainIndex } from '../../import/load/archive.ts';
import { attempt, failuresIn } from '../../import/load/statements.ts';
import { indexScripts } from '../../import/load/steps.ts';
import type { Unfinished } from '../../import/load/unfinished.ts';
import { unquoted } from '../request.ts';
import type { NewNames } from './new-names.ts';
import { qualified } from './parts.ts';

type Index = Omit<Unfinished, 'reason'>;

const PART = String.raw`"(?:[^"]|"")+"|\w+`;
/** A qualified name, the name of the index itself, or quoted text to skip. A parenthesis follows the name of a function. */
const NAMES = new RegExp(
  String.raw`(${PART})\.(${PART})(?![\w"(])|(?<=^CREATE INDEX | CLUSTER ON )(${PART})|'[^']*'|"[^"]*"`,
  'gm',
);

/** `names` has the final names of those relations that do not keep theirs. */
export function plainIndexes(own: Entries, names: NewNames): readonly Index[] {
  const indexes = own.filter(isPlainIndex);
  return indexScripts(own, indexes).map(({ index, sql }) => ({
    name: entryName(index),
    sql: sql.replaceAll(NAMES, (text, schema?: string, name?: string, bare?: string) => {
      const final = names.get(
        qualified({
          schema: schema === undefined ? index.schema : unquoted(schema),
          name: unquoted(name ?? bare ?? ''),
        }),
      );
      if (final === undefined) return text;
      return schema === undefined ? identifier(final) : `${schema}.${identifier(final)}`;
    }),
  }));
}

/** Input for psql, which echoes the error of each index for `failedIndexes`. */
export function buildScript(indexes: readonly Index[]): readonly string[] {
  return indexes.map(({ sql }, at) => attempt(String(at), sql));
}

export function failedIndexes(indexes: readonly Index[], output: string): readonly Unfinished[] {
  return [...failuresIn(output)].flatMap(([at, reason]) => {
    const index = indexes[Number(at)];
    return index === undefined ? [] : { ...index, reason };
  });
}
