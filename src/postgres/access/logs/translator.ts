// Puts the server's translated messages back into English.
import { join } from 'node:path';
import { type Catalog, catalogFiles, catalogIn, labelIn } from './catalogs.ts';

/** A printf conversion, optionally with an argument position. */
const CONVERSION = /%(?:(\d+)\$)?[-\d.*]*(?:ll|l|z)?([a-zA-Z])|%<\w+>/g;
/** The plain format adds it to the message. */
const POSITION = ' at character %d';
const POSITION_DIGITS = 10;

interface Format {
  /** The text before, between and after the arguments. */
  readonly parts: readonly string[];
  /** The position of each argument, or `m` for the system's error message. */
  readonly keys: readonly string[];
}

export class Translator {
  readonly #labels = new Map<string, string>();
  readonly #formats: Readonly<{ english: Format; translated: Format; sample: string }>[] = [];
  #position: Format | undefined;

  /** `isWanted` gets a sample of each English message, with x for each text and 0 for each number. */
  add(catalog: Catalog, isWanted: (sample: string) => boolean): this {
    for (const [english, translated] of catalog) {
      const label = labelIn(english, translated);
      if (label !== undefined) this.#labels.set(...label);
      if (english === POSITION) this.#position = formatOf(translated);
      // A message with plural forms has them all, separated by zero bytes.
      const [singular = ''] = english.split('\0');
      const sample = singular.replaceAll(CONVERSION, (_, __, type) => (type === 's' ? 'x' : '0'));
      if (!isWanted(sample)) continue;
      for (const form of translated.split('\0'))
        this.#formats.push({ english: formatOf(singular), translated: formatOf(form), sample });
    }
    // If several formats fit a message, the one with the most words of its own is right.
    this.#formats.sort((a, b) => b.translated.parts.join('').length - a.translated.parts.join('').length);
    return this;
  }

  /** Accepts the whole word, or the last of several. */
  severity(word: string): string {
    return this.#labels.get(word.slice(word.lastIndexOf(' ') + 1)) ?? word;
  }

  /** In English, with the names that it contains. A message that is unknown, or not wanted, stays as it is. */
  message(text: string): string {
    const bare = this.#withoutPosition(text);
    for (const { english, translated } of this.#formats) {
      const values = argumentsIn(bare, translated);
      if (values !== undefined)
        return english.parts.map((part, at) => part + (values.get(english.keys[at] ?? '') ?? '')).join('');
    }
    return text;
  }

  /** The sample of each wanted message that the text begins with. */
  samplesOf(text: string): readonly string[] {
    return this.#formats
      .filter(({ translated }) => argumentsIn(text, withAnyEnd(translated)) !== undefined)
      .map(({ sample }) => sample);
  }

  #withoutPosition(text: string): string {
    const [before = '', after = ''] = this.#position?.parts ?? [];
    const rest = text.slice(0, text.length - after.length);
    const suffix = before + (/\d+$/.exec(rest.slice(-POSITION_DIGITS))?.[0] ?? '\0');
    return before !== '' && text.endsWith(after) && rest.endsWith(suffix) ? rest.slice(0, -suffix.length) : text;
  }
}

/** Reads the catalogs of every installed language, because the upstream's may differ from this server's. Never fails. */
export async function loadTranslator(
  { dir, majorVersion }: { readonly dir: string; readonly majorVersion: number },
  isWanted: (sample: string) => boolean,
): Promise<Translator> {
  const translator = new Translator();
  for (const root of new Set([join(dir, '../share/locale'), '/usr/share/locale']))
    for await (const file of catalogFiles(root, majorVersion)) translator.add(catalogIn(file), isWanted);
  return translator;
}

function withAnyEnd({ parts, keys }: Format): Format {
  return { parts: [...parts, ''], keys: [...keys, 'rest'] };
}

function formatOf(text: string): Format {
  let count = 0;
  const keys = [...text.matchAll(CONVERSION)].map(([, position, type]) =>
    type === 'm' ? type : (position ?? String((count += 1))),
  );
  return { parts: text.replaceAll(CONVERSION, '\0').split('\0'), keys };
}

/** Undefined if the text does not have that format. Each argument ends where the next part first appears, so the time is linear. */
function argumentsIn(text: string, { parts, keys }: Format): ReadonlyMap<string, string> | undefined {
  const first = parts[0] ?? '';
  const last = parts.at(-1) ?? '';
  if (!text.startsWith(first) || !text.endsWith(last)) return undefined;
  const values = new Map<string, string>();
  let from = first.length;
  for (const [index, key] of keys.entries()) {
    const next = parts[index + 1] ?? '';
    const to = index === keys.length - 1 ? text.length - last.length : text.indexOf(next, from);
    if (to < from) return undefined;
    values.set(key, text.slice(from, to));
    from = to + next.length;
  }
  return from === text.length ? values : undefined;
}
