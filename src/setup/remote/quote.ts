/** One word for a POSIX shell. */
export function quote(text: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

export function commandLine(words: readonly string[]): string {
  return words.map(quote).join(' ');
}

/** A command that prints `text`. printf is built into the shell, so the text stays out of the process list. */
export function printText(text: string): string {
  return `printf %s ${quote(Buffer.from(text).toString('base64'))} | base64 -d`;
}
