// Removes the values from a statement, so that it can be shown in a notification.

const NAME = /[\p{L}_][\p{L}\d_$]*|"[^"]*"|\$\d+/u;
/** Whether `\'` ends a string depends on the session's settings, so such a string does not match. */
const STRING = /(?:'(?:[^'\\]|\\[^'])*')+|(?<tag>\$(?:[\p{L}_][\p{L}\d_]*)?\$).*?\k<tag>/su;
const NUMBER = /\.?\d(?:[eE][+-]|[\w.])*/u;
/** A nested comment does not match. */
const COMMENT = /--[^\n\r]*|\/\*(?:(?!\/\*).)*?\*\//su;
const UNCLEAR = /(?:['"$]|\/\*).*/su;
const TOKEN = new RegExp(
  `${NAME.source}|(?<string>${STRING.source})|(?<number>${NUMBER.source})|(?<comment>${COMMENT.source})|(?<unclear>${UNCLEAR.source})|.`,
  'gsu',
);

const KINDS = ['string', 'number', 'comment', 'unclear'] as const;

export interface SqlToken {
  /** An `unclear` token is the whole rest of the text. */
  readonly kind: (typeof KINDS)[number] | 'other';
  readonly text: string;
}

export function* sqlTokens(statement: string): Generator<SqlToken> {
  for (const { 0: text, groups = {} } of statement.matchAll(TOKEN))
    yield { kind: KINDS.find((kind) => groups[kind] !== undefined) ?? 'other', text };
}

/** One line without comments, with `?` for each string and number. It stops where the end of a value is unclear, as in truncated text. */
export function withoutLiterals(statement: string): string {
  const tokens = Array.from(sqlTokens(statement), ({ kind, text }) => {
    if (kind === 'string' || kind === 'number') return '?';
    if (kind === 'comment') return ' ';
    return kind === 'unclear' ? '…' : text;
  });
  return tokens.join('').replaceAll(/\s+/g, ' ').trim();
}
