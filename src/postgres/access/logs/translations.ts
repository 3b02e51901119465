// Recognizes server messages in any installed language.
import { join } from 'node:path';
import { type Catalog, catalogFiles, catalogIn, labelIn } from './catalogs.ts';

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
  add(catalog: Catalog, isWanted: (english: string) => boolean): void {
    for (const [format, translated] of catalog) {
      const label = labelIn(format, translated);
      if (label !== undefined) this.#severities.set(...label);
      const english = format.replaceAll(CONVERSION, '0');
      if (!isWanted(english)) continue;
      const parts = translated.split(CONVERSION).map((part) => part.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`));
      this.#messages.push({ pattern: new RegExp(`^${parts.join('.*')}`, 's'), english });
    }
  }

  /** Accepts the whole word, or the last of several. */
  severity(word: string): string {
    return this.#severities.get(word.slice(word.lastIndexOf(' ') + 1)) ?? word;
  }

  /** The English form of each known message that the text begins with, with 0 for each argument. */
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
  for (const root of new Set([join(dir, '../share/locale'), '/usr/share/locale']))
    for await (const file of catalogFiles(root, majorVersion)) translations.add(catalogIn(file), isWanted);
  return translations;
}
