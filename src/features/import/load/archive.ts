// Reads the table of contents of an archive in pg_dump's custom format.
import { identifier } from '../../../core/model/sql-quote.ts';
import { asSuperuser, type Command, type LoadTarget, runPipeline } from '../target.ts';

export interface ArchiveEntry {
  readonly id: string;
  /** The OIDs of its catalog and of itself. The first is 0 for an addition to another object, such as a comment. */
  readonly object: string;
  /** Its type, schema, name and owner. */
  readonly text: string;
  readonly needs: readonly string[];
  readonly section: 'pre-data' | 'data' | 'post-data';
  /** These four are empty for rows and large objects. The name of a constraint, a trigger or a policy starts with that of its table. */
  readonly type: string;
  readonly schema: string;
  readonly name: string;
  readonly sql: string;
}

export type Entries = readonly ArchiveEntry[];

export interface Archive {
  readonly path: string;
  /** Each entry follows those that it needs. */
  readonly entries: Entries;
}

type Definition = Pick<ArchiveEntry, 'type' | 'schema' | 'name' | 'sql'>;

const ENTRY = /^(\d+); (\d+ \d+) (.*)(?:\n;\tdepends on: (.*))?/gm;
const HEADING =
  /^--\n-- TOC entry (\d+) \(class (\d+) OID (\d+)\)\n(?:-- Dependencies:.*\n)?-- Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: .*?(?:; Tablespace: (.*))?\n(?:-- .*\n)*--\n/gm;
/** These lines belong to the next entry. */
const TRAILING_SETTINGS = /(?:\n+SET default_\w+ = .*;)+$/;
const NO_DEFINITION: Definition = { type: '', schema: '', name: '', sql: '' };

/** There can be millions of large objects, so this one entry stands for all of them, with their contents, rights and comments. */
export const LARGE_OBJECTS: ArchiveEntry = {
  id: 'large-objects',
  object: '',
  text: 'BLOBS',
  needs: [],
  section: 'data',
  ...NO_DEFINITION,
};
/** For awk, which reads the output of `pg_restore --list`. */
export const LARGE_OBJECT_LINE = '/^[0-9]+; [0-9]+ [0-9]+ (BLOB|BLOBS|(ACL|COMMENT|SECURITY LABEL) - LARGE OBJECTS?) /';
const WITHOUT_LARGE_OBJECTS = `/^[0-9]/ { large = ${LARGE_OBJECT_LINE}; found += large } !large; END { if (found) print "${LARGE_OBJECTS.id}" }`;

export async function readArchive(target: LoadTarget, path: string): Promise<Archive> {
  const command = (...args: readonly string[]): Command => ({ words: [target.program('pg_restore'), ...args, path] });
  const list = (option: string): Promise<string> =>
    runPipeline(target, 'pg_restore', command('--list', option), { words: ['awk', WITHOUT_LARGE_OBJECTS] });
  const sections = new Map<string, ArchiveEntry['section']>();
  for (const section of ['data', 'post-data'] as const)
    for (const [, id = ''] of (await list(`--section=${section}`)).matchAll(ENTRY)) sections.set(id, section);
  const listing = await list('--verbose');
  const listed = [...listing.matchAll(ENTRY)];
  const definitions = definitionsIn(
    await readScript(target, command('--schema-only', '--create', '--verbose', '--file=-')),
    new Map(listed.map(([, id = '', object = '']) => [id, object])),
  );
  const entries = listed.map(([, id = '', object = '', text = '', needs]) => ({
    id,
    object,
    text,
    needs: needs?.split(' ') ?? [],
    section: sections.get(id) ?? 'pre-data',
    ...(definitions.get(id) ?? NO_DEFINITION),
  }));
  const unread = entries.find(
    ({ section, text, type }) => section === 'pre-data' && text.startsWith('TABLE ') && type === '',
  );
  if (unread !== undefined) throw new Error(`pg_restore printed no definition for ${unread.text}`);
  return { path, entries: listing.endsWith(`\n${LARGE_OBJECTS.id}\n`) ? [...entries, LARGE_OBJECTS] : entries };
}

/** Returns the SQL that a pipeline prints. The server converts it from the encoding that it declares. */
export async function readScript(target: LoadTarget, ...commands: readonly Command[]): Promise<string> {
  const bytes = Buffer.from(
    await runPipeline(target, 'reading the dump', ...commands, { words: ['base64'] }),
    'base64',
  );
  const text = bytes.toString();
  const encoding = /^SET client_encoding = '(\w+)';/m.exec(text)?.[1] ?? 'UTF8';
  if (encoding === 'UTF8' || encoding === 'SQL_ASCII') return text;
  const [row] = await asSuperuser(target, (query) =>
    query("select encode(convert(decode($1, 'hex'), $2, 'UTF8'), 'hex') as hex", [bytes.toString('hex'), encoding]),
  );
  return Buffer.from(String(row?.['hex']), 'hex').toString();
}

/** Splits a script at its headings. A function's text may quote those of another dump, so each must match one of the `objects`. */
function definitionsIn(script: string, objects: ReadonlyMap<string, string>): ReadonlyMap<string, Definition> {
  const headings = [...script.matchAll(HEADING)].filter(
    ([, id = '', catalog, oid]) => objects.get(id) === `${catalog} ${oid}`,
  );
  const definitions = new Map<string, Definition>();
  for (const [index, heading] of headings.entries()) {
    const [id = '', name = '', type = '', schema = '', tablespace] = [heading[1], ...heading.slice(4)];
    if (definitions.has(id)) throw new Error(`the text of an object imitates the dump's entry ${id}`);
    const end = headings[index + 1]?.index ?? script.lastIndexOf('-- Completed on ');
    const sql = script
      .slice(heading.index + heading[0].length, end)
      .trim()
      .replace(TRAILING_SETTINGS, '');
    definitions.set(id, { type, schema, name, sql: inTablespace(sql, tablespace) });
  }
  return definitions;
}

function inTablespace(sql: string, tablespace: string | undefined): string {
  if (tablespace === undefined) return sql;
  return `SET default_tablespace = ${identifier(tablespace)};\n${sql}\nSET default_tablespace = '';`;
}

export function isPlainIndex({ type, sql }: ArchiveEntry): boolean {
  return type === 'INDEX' && /^(SET .*\n)?CREATE INDEX /.test(sql);
}

/** The `chosen` entries, and those that need one of them, directly or through others, as far as they pass `follows`. */
export function withDependents(
  entries: Entries,
  chosen: Entries,
  follows: (entry: ArchiveEntry) => boolean = () => true,
): Entries {
  const ids = new Set(chosen.map(({ id }) => id));
  for (const entry of entries) if (entry.needs.some((id) => ids.has(id)) && follows(entry)) ids.add(entry.id);
  return entries.filter(({ id }) => ids.has(id));
}

/** The `chosen` entries, and all that they need. */
export function withNeeded(entries: Entries, chosen: Entries): Entries {
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const ids = new Set(chosen.map(({ id }) => id));
  for (const id of ids) for (const needed of byId.get(id)?.needs ?? []) ids.add(needed);
  return entries.filter(({ id }) => ids.has(id));
}

export function except(entries: Entries, ...unwanted: readonly Entries[]): Entries {
  const ids = new Set(unwanted.flat().map(({ id }) => id));
  return entries.filter(({ id }) => !ids.has(id));
}

/** For a message, such as "index public.orders_day". */
export function entryName({ type, schema, name }: ArchiveEntry): string {
  return `${type.toLowerCase()} ${schema === '-' ? '' : `${schema}.`}${name}`;
}
