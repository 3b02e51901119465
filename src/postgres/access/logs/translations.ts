// Maps translated server messages back to English, using the gettext catalogs that PostgreSQL itself uses.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

const MO_MAGIC = 0x950412de;
/** A printf conversion, optionally with an argument position. */
const CONVERSION = /%(?:\d+\$)?[-\d.*]*(?:ll|l|z)?[a-zA-Z]|%<\w+>/g;

interface Translation {
  readonly pattern: RegExp;
  readonly english: string;
}

export class Translations {
  readonly #severities = new Map<string, string>();
  readonly #messages: Translation[] = [];

  /** Keeps the severities of a catalog, and the messages that `isWanted` accepts. */
  add(catalog: Iterable<readonly [english: string, translated: string]>, isWanted: (english: string) => boolean): void {
    for (const [format, translated] of catalog) {
      if (/^(LOG|FATAL|ERROR|PANIC|WARNING|DETAIL: {2})$/.test(format))
        this.#severities.set(/(\p{L}+)\P{L}*$/u.exec(translated)?.[1] ?? translated, format.replace(/:.*/, ''));
      const english = format.replaceAll(CONVERSION, '0');
      if (!isWanted(english)) continue;
      const parts = translated.split(CONVERSION).map((part) => part.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`));
      this.#messages.push({ pattern: new RegExp(parts.filter((part) => part !== '').join('.*'), 's'), english });
    }
  }

  /** Accepts the whole word, or the last of several. */
  severity(word: string): string {
    return this.#severities.get(word.slice(word.lastIndexOf(' ') + 1)) ?? word;
  }

  /** The English form of every known message in the text, with 0 for each argument. One message may quote another. */
  english(text: string): readonly string[] {
    return this.#messages.filter(({ pattern }) => pattern.test(text)).map(({ english }) => english);
  }
}

/** Reads the catalogs of every installed language, because the upstream's may differ from this server's. Never fails. */
export async function loadTranslations(
  { dir, majorVersion }: { readonly dir: string; readonly majorVersion: number },
  isWanted: (english: string) => boolean,
): Promise<Translations> {
  const translations = new Translations();
  for (const root of new Set([join(dir, '../share/locale'), '/usr/share/locale'])) {
    for (const language of await readdir(root).catch(() => [])) {
      const path = join(root, language, 'LC_MESSAGES', `postgres-${majorVersion}.mo`);
      await readFile(path)
        .then((file) => translations.add(entriesOf(file), isWanted))
        .catch(() => undefined);
    }
  }
  return translations;
}

/** A .mo file has two tables of (length, offset) pairs: one for the originals and one for their translations. */
function* entriesOf(file: Buffer): Generator<readonly [string, string]> {
  const isLittleEndian = file.readUInt32LE(0) === MO_MAGIC;
  const word = (at: number): number => (isLittleEndian ? file.readUInt32LE(at) : file.readUInt32BE(at));
  const text = (table: number, index: number): string => {
    const offset = word(table + 8 * index + 4);
    return file.toString('utf8', offset, offset + word(table + 8 * index));
  };
  for (let index = 0; index < word(8); index += 1) yield [text(word(12), index), text(word(16), index)];
}
