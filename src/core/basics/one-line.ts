const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Replaces line breaks, tabs and other control characters with escape sequences, so that a value cannot split a line of output. */
export function oneLine(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\u2028\u2029]/gu,
    (character) => ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Line breaks, tabs, and the separators that scripts give to `query --delimiter`. None of them controls a terminal. */
const SEPARATORS = new Set(['\n', '\t', '\u0001', '\u001C', '\u001D', '\u001E', '\u001F']);

/** Escapes all other control characters. The text can then not control a terminal, and JSON and YAML keep their values. */
export function printable(text: string): string {
  return text.replaceAll(/\p{Cc}/gu, (character) => (SEPARATORS.has(character) ? character : oneLine(character)));
}
