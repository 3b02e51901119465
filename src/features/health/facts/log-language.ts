// The language in which the server logs, and whether its messages can be put back into English.
import { type Catalog, catalogFiles, catalogIn } from '../../../postgres/access/logs/catalogs.ts';
import type { LocalMember } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import { fromDisk } from './from-disk.ts';

export interface LogLanguage {
  /** A text as the server translates it. lc_messages alone does not tell, because the environment and the installation count too. */
  readonly sample: string;
  readonly lc_messages: string;
  readonly locale_dir: string;
  readonly major_version: number;
  /** The messages of a session are in the encoding of its database. */
  readonly other_encodings: readonly string[];
}

const SQL_MS = 2_500;
const ENGLISH_SAMPLE = 'Sets the language in which messages are displayed.';
const LANGUAGE = `
  select short_desc as sample, setting as lc_messages, current_setting('server_version_num')::int / 10000 as major_version,
    (select setting from pg_config where name = 'LOCALEDIR') as locale_dir,
    array(select distinct pg_encoding_to_char(encoding) from pg_database where pg_encoding_to_char(encoding) <> 'UTF8') as other_encodings
  from pg_settings where name = 'lc_messages'`;

/** Undefined for English. */
export async function logLanguage(member: Pick<LocalMember, 'sql'>): Promise<LogLanguage | undefined> {
  const language = await member.sql({ timeoutMs: SQL_MS }, (query) => selectRow<LogLanguage>(query, LANGUAGE));
  return language.sample === ENGLISH_SAMPLE ? undefined : language;
}

export async function catalogOf({
  sample,
  locale_dir: dir,
  major_version: major,
}: LogLanguage): Promise<Catalog | undefined> {
  for await (const file of catalogFiles(dir, major)) if (file.includes(`\0${sample}\0`)) return catalogIn(file);
  return undefined;
}

/** Why the errors in the log cannot be counted. Undefined if they can, or if that is not known. */
export async function unreadableLanguage(member: Pick<LocalMember, 'sql'>): Promise<string | undefined> {
  const language = await logLanguage(member).catch(() => undefined);
  if (language === undefined) return undefined;
  const setting = `PostgreSQL does not log in English (lc_messages is "${language.lc_messages}")`;
  if (language.other_encodings.length > 0)
    return `${setting}, and the messages about databases in ${language.other_encodings.join(' or ')} are not in UTF-8`;
  const hasCatalog = await fromDisk('message catalog', async () => (await catalogOf(language)) !== undefined);
  return hasCatalog === false
    ? `${setting}, and its translations cannot be read from ${language.locale_dir}`
    : undefined;
}
