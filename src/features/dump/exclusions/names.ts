// The names by which --exclude-object knows the objects of an archive. They follow pg_identify_object, as those of an import do. Pure.
import { identifier } from '../../../core/model/sql-quote.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import type { ArchiveEntry, Entries } from '../../import/load/archive.ts';
import { unquoted } from '../request.ts';
import { NAME } from '../roles.ts';

export interface Excludable {
  readonly kind: string;
  readonly identity: string;
  readonly entry: ArchiveEntry;
  /** Set for a check that is written inside the entry, which is then its table or its domain. */
  readonly check?: string;
}

/** The names of these entries start with that of their table. */
const ON_TABLE: Readonly<Record<string, string>> = {
  CONSTRAINT: 'table constraint',
  'CHECK CONSTRAINT': 'table constraint',
  'FK CONSTRAINT': 'table constraint',
  TRIGGER: 'trigger',
  POLICY: 'policy',
  RULE: 'rule',
  DEFAULT: 'default value',
};
const KINDS: Readonly<Record<string, string>> = { STATISTICS: 'statistics object', DOMAIN: 'type' };
const NOT_EXCLUDABLE = /^(|SCHEMA|EXTENSION|DATABASE.*|SHELL TYPE|ROW SECURITY|MATERIALIZED VIEW DATA)$/;
const INLINE_CHECK = new RegExp(`^\\s+CONSTRAINT ${NAME} CHECK \\(`, 'gm');

function quoted(name: string): string {
  return /^[a-z_][a-z\d_]*$/.test(name) ? name : identifier(name);
}

function qualifiedName({ schema, name, type }: ArchiveEntry): string {
  if (type === 'CAST') return name.replace(/^CAST /, '');
  const [, bare = name, signature = ''] = /^(FUNCTION|PROCEDURE|AGGREGATE)$/.test(type)
    ? (/^(.*?)(\(.*\))$/.exec(name) ?? [])
    : [];
  return `${schema === '-' ? '' : `${quoted(schema)}.`}${type === 'OPERATOR' ? bare : quoted(bare)}${signature}`;
}

/** Whether the entry only adds something to another object, such as a comment, its rows, or the query of a view. */
export function isAddition({ object, type, name }: ArchiveEntry): boolean {
  return object.startsWith('0 ') || type === 'MATERIALIZED VIEW DATA' || (type === 'RULE' && name.endsWith(' _RETURN'));
}

export function excludablesIn(entries: Entries): readonly Excludable[] {
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  return entries.flatMap((entry): readonly Excludable[] => {
    const { type, name, needs, schema, sql } = entry;
    if (NOT_EXCLUDABLE.test(type) || isAddition(entry)) return [];
    const kind = ON_TABLE[type];
    if (kind === undefined) {
      const identity = qualifiedName(entry);
      const checks = /^(TABLE|DOMAIN)$/.test(type) ? [...sql.matchAll(INLINE_CHECK)] : [];
      return [
        { kind: KINDS[type] ?? type.toLowerCase(), identity, entry },
        ...checks.map(([, written = '']) => ({
          kind: `${type.toLowerCase()} constraint`,
          identity: `${quoted(unquoted(written))} on ${identity}`,
          entry,
          check: unquoted(written),
        })),
      ];
    }
    const table = needs
      .flatMap((id) => byId.get(id) ?? [])
      .find((it) => /(TABLE|VIEW|DOMAIN)$/.test(it.type) && it.schema === schema && name.startsWith(`${it.name} `));
    const tableName = table?.name ?? name.replace(/ .*/, '');
    const own = quoted(name.slice(tableName.length + 1));
    const on = `${quoted(schema)}.${quoted(tableName)}`;
    const identity = type === 'DEFAULT' ? `for ${on}.${own}` : `${own} on ${on}`;
    return [{ kind: table?.type === 'DOMAIN' ? 'domain constraint' : kind, identity, entry }];
  });
}

export function fullName({ kind, identity }: Excludable): string {
  return `${kind} ${identity}`;
}

export function optionFor(object: Excludable): string {
  return shellCommand('--exclude-object', fullName(object));
}

/** pg_identify_object quotes keywords and qualifies built-in types, and an archive's list does not. */
function comparable(name: string): string {
  return name.replaceAll(/"|pg_catalog\.|(?<=,) /g, '');
}

/** The objects that a user may mean. The kind can be left out. */
export function objectsNamed(objects: readonly Excludable[], given: string): readonly Excludable[] {
  const exact = objects.filter((object) => fullName(object) === given);
  if (exact.length > 0) return exact;
  const wanted = comparable(given);
  return objects.filter((object) => comparable(object.identity) === wanted || comparable(fullName(object)) === wanted);
}
