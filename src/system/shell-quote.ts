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

/** Makes the text one word in archive_command or restore_command, where PostgreSQL replaces percent signs. */
export function commandQuote(text: string): string {
  return shellQuote(text).replaceAll('%', '%%');
}
