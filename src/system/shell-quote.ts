/** Makes the text one word for a POSIX shell, in the form that is easiest to read. */
export function shellQuote(text: string): string {
  if (/^(?!=)[\w@+=:,./-]+$/.test(text)) return text;
  return text.includes("'") && !/["$`\\!]/.test(text) ? `"${text}"` : singleQuoted(text);
}

export function singleQuoted(text: string): string {
  return `'${text.replaceAll("'", `'"'"'`)}'`;
}

/** A command line that is safe to run or to paste. */
export function shellCommand(...words: readonly string[]): string {
  return words.map(shellQuote).join(' ');
}

/** A command line to print. A word with a control character gets the escapes of bash and zsh, so the line stays one line. */
export function pastedCommand(...words: readonly string[]): string {
  const octal = (character: string): string =>
    [...Buffer.from(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  return words
    .map((word) => (/\p{Cc}/u.test(word) ? `$'${word.replaceAll(/[\p{Cc}'\\]/gu, octal)}'` : shellQuote(word)))
    .join(' ');
}

/** Makes the text one word in archive_command or restore_command, where PostgreSQL replaces percent signs. */
export function commandQuote(text: string): string {
  return shellQuote(text).replaceAll('%', '%%');
}
