// The locales and text search files that the schema needs. They are outside the data directory, so each member has its own.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import type { Query } from '../../feature.ts';
import type { Instance } from '../../copies/instance.ts';
import type { Workshop } from '../data/workshop.ts';
import type { Locale, TextNeeds, TextSupport } from '../protocol.ts';

/** What one database uses on the old version. */
export interface TextFacts {
  readonly database: string;
  /** `versions` are the recorded one and the library's. */
  readonly locales: readonly { readonly locale: Locale; readonly versions: readonly (string | null)[] }[];
  /** The hash of each dictionary file. */
  readonly files: Readonly<Record<string, string | null>>;
}

const FILE_PATH = `(SELECT setting FROM pg_config WHERE name = 'SHAREDIR') || '/tsearch_data/' || file`;
/** Asks for the exact size, because PostgreSQL allocates the whole length, which counts against a session's memory limit. */
const FILE_HASH = `encode(sha256(pg_read_binary_file(${FILE_PATH}, 0, (pg_stat_file(${FILE_PATH}, true)).size, true)), 'hex')`;

/** The catalogs' columns differ between versions, so rows are read as JSON. */
export function textFactsSql(major: number): string {
  const actual = major >= 15 ? 'pg_database_collation_actual_version(d.oid)' : 'NULL';
  return `WITH db AS (SELECT to_jsonb(d) AS j, ${actual} AS actual FROM pg_database d WHERE datname = current_database()),
  used AS (SELECT to_jsonb(c) AS j, pg_collation_actual_version(c.oid) AS actual FROM pg_collation c WHERE collprovider IN ('c', 'i')
    AND (oid >= 16384 OR oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass AND objid >= 16384
      UNION SELECT attcollation FROM pg_attribute WHERE attrelid >= 16384 AND NOT attisdropped))),
  locales(provider, sorts, ctype, versions) AS (
    SELECT 'c', j ->> 'datcollate', j ->> 'datctype',
      CASE WHEN j ->> 'datlocprovider' = 'c' THEN ARRAY[j ->> 'datcollversion', actual] ELSE '{}' END FROM db
    UNION SELECT 'i', coalesce(j ->> 'datlocale', j ->> 'daticulocale'), NULL, ARRAY[j ->> 'datcollversion', actual]
      FROM db WHERE j ->> 'datlocprovider' = 'i'
    UNION SELECT j ->> 'collprovider', coalesce(j ->> 'colllocale', j ->> 'colliculocale', j ->> 'collcollate'), j ->> 'collctype',
      ARRAY[j ->> 'collversion', actual] FROM used),
  files AS (SELECT DISTINCT m[2] || CASE m[1] WHEN 'afffile' THEN '.affix' WHEN 'stopwords' THEN '.stop' WHEN 'synonyms' THEN '.syn'
      WHEN 'rules' THEN '.rules' ELSE CASE tmplname WHEN 'thesaurus' THEN '.ths' ELSE '.dict' END END AS file
    FROM pg_ts_dict JOIN pg_ts_template t ON t.oid = dicttemplate,
      regexp_matches(dictinitoption, '(dictfile|afffile|stopwords|synonyms|rules) *= *''?([a-z0-9_]+)', 'g') m)
SELECT (SELECT coalesce(json_agg(json_build_object('versions', versions, 'locale', json_build_object(
      'provider', CASE provider WHEN 'i' THEN 'icu' ELSE 'libc' END, 'collate', sorts, 'ctype', coalesce(ctype, sorts),
      'encoding', getdatabaseencoding()))), '[]') FROM locales WHERE provider = 'i' OR NOT ARRAY[sorts, ctype] <@ '{C,POSIX}') AS locales,
  (SELECT coalesce(json_object_agg(file, hash), '{}') FROM (SELECT file, ${FILE_HASH} AS hash FROM files) f WHERE hash IS NOT NULL) AS files`;
}

export function localeName({ provider, collate, ctype, encoding }: Locale): string {
  return `${provider} locale ${collate}${ctype === collate ? '' : ` with ${ctype}`} for ${encoding}`;
}

export function textNeeds(databases: readonly TextFacts[]): TextNeeds {
  const locales = databases.flatMap((each) => each.locales.map(({ locale }) => [localeName(locale), locale] as const));
  return {
    locales: [...new Map(locales).values()],
    files: [...new Set(databases.flatMap(({ files }) => Object.keys(files)))],
  };
}

/** Asks the workshop's running server of the new version, and leaves it empty. */
export async function tryTextNeeds(
  next: Instance,
  workshop: Workshop,
  { locales, files }: TextNeeds,
): Promise<{ support: TextSupport; missing: readonly string[] }> {
  const versions: Record<string, string | null> = {};
  const hashes: Record<string, string> = {};
  const missing: string[] = [];
  const tryLocales = async (query: Query, encoding: string): Promise<void> => {
    for (const locale of locales.filter((each) => each.encoding === encoding))
      await versionOf(query, locale).then(
        (version) => (versions[localeName(locale)] = version),
        (error: unknown) => missing.push(`${localeName(locale)} (${reasonOf(error)})`),
      );
  };
  await workshop.sql(next, 'template1', async (query) => {
    const statement = `SELECT file, ${FILE_HASH} AS hash, (SELECT setting FROM pg_config WHERE name = 'SHAREDIR') AS dir FROM unnest($1::text[]) file`;
    for (const { file, hash, dir } of await query(statement, [files]))
      if (typeof hash === 'string') hashes[String(file)] = hash;
      else missing.push(`file ${String(dir)}/tsearch_data/${String(file)}`);
    await tryLocales(query, workshop.template.encoding);
    for (const encoding of new Set(locales.map((each) => each.encoding))) {
      if (encoding === workshop.template.encoding) continue;
      await query(`CREATE DATABASE trial TEMPLATE template0 LOCALE 'C' ENCODING ${literal(encoding)}`);
      await workshop.sql(next, 'trial', (other) => tryLocales(other, encoding));
      await query('DROP DATABASE trial (FORCE)');
    }
  });
  return { support: { versions, hashes }, missing };
}

async function versionOf(query: Query, { provider, collate, ctype }: Locale): Promise<string | null> {
  const names =
    provider === 'icu'
      ? `locale = ${literal(collate)}`
      : `lc_collate = ${literal(collate)}, lc_ctype = ${literal(ctype)}`;
  await query('BEGIN');
  try {
    await query(`CREATE COLLATION public.trial (provider = ${literal(provider)}, ${names})`);
    const [row] = await query("SELECT collversion FROM pg_collation WHERE collname = 'trial'");
    return typeof row?.['collversion'] === 'string' ? row['collversion'] : null;
  } finally {
    await query('ROLLBACK');
  }
}
