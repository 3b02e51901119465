// Invisible characters that get into a file through a wrong encoding, a word processor or a web page.
import type { YamlTrouble } from './yaml-trouble.ts';

/** Looks like a space or like nothing, but is ordinary text to YAML. */
const INVISIBLE = String.raw`[\u0085\u00a0\u00ad\u1680\u2000-\u200b\u200e\u200f\u2028\u2029\u202f\u205f\u2060\u3000\ufeff]`;
/** Invalid bytes, and control characters other than tab and line feed. */
const UNREADABLE = String.raw`[\ufffd\u0000-\u0008\u000b-\u001f\u007f]`;

const ANY_INVISIBLE = new RegExp(INVISIBLE);
const ANY_UNREADABLE = new RegExp(UNREADABLE);
/** Where a space would have had a meaning: at either end, after a colon or a leading dash, or before a comment. */
const MISPLACED = new RegExp(`(?<=^|^-|:)${INVISIBLE}|${INVISIBLE}(?=$|#)`);
const IN_LINE = new RegExp(`${UNREADABLE}|(?<=^|[ \\t:,'"\\]}-])${INVISIBLE}`);

export function strayTrouble(character: string): YamlTrouble {
  if (character === '\uFFFD')
    return {
      kind: 'invalidEncoding',
      reason: 'is not valid UTF-8',
      remedy: 'convert it from its encoding, for example with iconv -f CP1251 -t UTF-8',
    };
  const code = `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
  if (ANY_UNREADABLE.test(character))
    return {
      kind: 'strayCharacter',
      reason: `contains a control character (${code})`,
      remedy: 'remove it, and save the file as UTF-8 text',
    };
  const name = /[\u00a0\u2007\u202f]/.test(character) ? 'a no-break space' : 'an invisible character';
  return {
    kind: 'strayCharacter',
    reason: `contains ${name} (${code})`,
    remedy: 'delete it or type an ordinary space, or put the value in quotes if it is intended',
  };
}

/** The offset in a scalar's source text of a character that makes it unusable, or -1. */
export function strayInScalar(source: string, isPlain: boolean): number {
  const unreadable = source.search(ANY_UNREADABLE);
  return unreadable < 0 && isPlain ? source.search(MISPLACED) : unreadable;
}

/** A warning about an unquoted scalar that is usable but was probably not meant this way. */
export function doubtAbout(plain: string): YamlTrouble | undefined {
  const invisible = ANY_INVISIBLE.exec(plain)?.[0];
  if (invisible !== undefined) return strayTrouble(invisible);
  if (!/^[‘’‚“”„«]/.test(plain) || !/[‘’“”»]$/.test(plain)) return undefined;
  return {
    kind: 'strayCharacter',
    reason: 'is in typographic quotes, which become part of the value',
    remedy: `use ' or "`,
  };
}

/** The offset of a stray character that explains a syntax error at `offset`: one on that line or a line next to it, or -1. */
export function strayNear(text: string, offset: number): number {
  const lineStart = (index: number): number => (index <= 0 ? 0 : text.lastIndexOf('\n', index - 1) + 1);
  let start = lineStart(lineStart(offset) - 1);
  for (const line of text.slice(start).split('\n', 3)) {
    const comment = line.search(/(?:^|[ \t])#/);
    const found = (comment < 0 ? line : line.slice(0, comment)).search(IN_LINE);
    if (found >= 0) return start + found;
    start += line.length + 1;
  }
  return -1;
}
