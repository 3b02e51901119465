const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Replaces line breaks, tabs and other control characters with escape sequences, so that a value cannot split a line of output. */
export function oneLine(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\u2028\u2029]/gu,
    (character) => ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Like `oneLine`, but it keeps line breaks and tabs. The text can then not control a terminal, and JSON keeps its value. */
export function printable(text: string): string {
  return text.replaceAll(/[^\n\t]+/g, oneLine);
}
