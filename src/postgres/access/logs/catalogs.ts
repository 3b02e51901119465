// Reads the gettext catalogs that PostgreSQL translates its messages with.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Pairs of a message's format in English and in the catalog's language. */
export type Catalog = Iterable<readonly [english: string, translated: string]>;

const MO_MAGIC = 0x950412de;
const LABEL = /^(?:(LOG|FATAL|ERROR|PANIC|WARNING)$|(DETAIL|HINT|QUERY|CONTEXT|STATEMENT|LOCATION|BACKTRACE): {2})/;

/** These labels in all of PostgreSQL's languages, for readers that need no other translation. */
export const ERROR_LABEL =
  /^(ERRORE?|ERREUR|FEHLER|FEL|FATAL[ET]?|ОШИБКА|ВАЖНО|ПОМИЛКА|ФАТАЛЬНО|შეცდომა|ფატალური|(치명적)?오류|(致命)?(错误|錯誤))$/;
export const DETAIL_LABEL =
  /^(D[EÉ]TAIL|DETALLE|DETTAGLI|DETALJ|ПОДРОБНОСТИ|ВІДОМОСТІ|დეტალები|상세정보|詳細|详情|詳情)$/;

/** The file of each installed language. Those that cannot be read are left out. */
export async function* catalogFiles(localeDir: string, majorVersion: number): AsyncGenerator<Buffer> {
  for (const language of await readdir(localeDir).catch(() => [])) {
    const path = join(localeDir, language, 'LC_MESSAGES', `postgres-${majorVersion}.mo`);
    const file = await readFile(path).catch(() => undefined);
    if (file !== undefined) yield file;
  }
}

/** A .mo file has two tables of (length, offset) pairs: one for the originals and one for their translations. A damaged file ends early. */
export function* catalogIn(file: Buffer): Generator<readonly [string, string]> {
  const word = (at: number): number => {
    if (at + 4 > file.length) return 0;
    return file.readUInt32LE(0) === MO_MAGIC ? file.readUInt32LE(at) : file.readUInt32BE(at);
  };
  const text = (table: number, index: number): string => {
    const offset = word(table + 8 * index + 4);
    return file.toString('utf8', offset, offset + word(table + 8 * index));
  };
  const count = Math.min(word(8), file.length / 16);
  for (let index = 0; index < count; index += 1) yield [text(word(12), index), text(word(16), index)];
}

/** For an entry such as "ERROR" or "DETAIL:  ", the last word of its translation, and the English word. */
export function labelIn(
  english: string,
  translated: string,
): readonly [translated: string, english: string] | undefined {
  const [, severity, label = severity] = LABEL.exec(english) ?? [];
  const word = label && /(\p{L}+)\s?(?:[:：]|$)/u.exec(translated)?.[1];
  return word && label ? [word, label] : undefined;
}
