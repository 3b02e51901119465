// Removes the values from a statement, so that it can be shown in a notification.

const NAME = /[\p{L}_][\p{L}\d_$]*|"[^"]*"|\$\d+/u;
/** Whether `\'` ends a string depends on the session's settings, so such a string does not match. */
const STRING = /(?:'(?:[^'\\]|\\[^'])*')+|(?<tag>\$(?:[\p{L}_][\p{L}\d_]*)?\$).*?\k<tag>/su;
const NUMBER = /\.?\d(?:[eE][+-]|[\w.])*/u;
/** A nested comment does not match. */
const COMMENT = /--[^\n\r]*|\/\*(?:(?!\/\*).)*?\*\//su;
const UNCLEAR = /(?:['"$]|\/\*).*/su;
const TOKEN = new RegExp(
  `${NAME.source}|(?<value>${STRING.source}|${NUMBER.source})|(?<comment>${COMMENT.source})|(?<unclear>${UNCLEAR.source})|.`,
  'gsu',
);

/** One line without comments, with `?` for each string and number. It stops where the end of a value is unclear, as in truncated text. */
export function withoutLiterals(statement: string): string {
  const tokens = [...statement.matchAll(TOKEN)].map(({ 0: text, groups = {} }) => {
    if (groups['value'] !== undefined) return '?';
    if (groups['comment'] !== undefined) return ' ';
    return groups['unclear'] === undefined ? text : '…';
  });
  return tokens.join('').replaceAll(/\s+/g, ' ').trim();
}
