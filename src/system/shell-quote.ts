/** Makes the text one word for a POSIX shell. */
export function shellQuote(text: string): string {
  return /^[\w@+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'"'"'`)}'`;
}

/** Makes the text one word in archive_command or restore_command, where PostgreSQL replaces percent signs. */
export function commandQuote(text: string): string {
  return shellQuote(text).replaceAll('%', '%%');
}
