// The fields of a line of pg_hosts.conf.

const FIELDS = ['hostname', 'certificate', 'key', 'ca', 'passphrase command'] as const;
/** A comment, or a field. A field continues after a comma, and inside double quotes. */
const TOKEN = /#.*|(?:"[^"]*"?|,\s*|[^\s"#,])+/g;

/** Replaces each field with the result of `change`, which gets it with its quotes. */
export function withHostsFields(
  line: string,
  change: (text: string, field: (typeof FIELDS)[number] | undefined) => string,
): string {
  const changeOne = (one: string): string => {
    let at = 0;
    return one.replaceAll(TOKEN, (text) => (text.startsWith('#') ? text : change(text, FIELDS[at++])));
  };
  return line.split('\n').map(changeOne).join('\n');
}
