// Splits a mask file into statements, so that an error can name its line. psql is not used, because its commands could run
// programs on the node, skip the rest of the file, or ignore errors. Pure.
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { WrongUsage } from '../../../system/refusal.ts';

export interface Mask {
  /** Its name, for messages. */
  readonly file: string;
  readonly sql: string;
}

export interface Statement {
  /** Where it starts. */
  readonly line: number;
  readonly sql: string;
}

interface Token {
  readonly text: string;
  readonly line: number;
  readonly start: number;
}

/** The request must stay below the REST API's limit, also with JSON's escapes. */
const MASK_BYTES_MAX = 500_000;

const WORD = String.raw`[A-Za-z_\u0080-\uFFFF][\w\u0080-\uFFFF]*`;
/** A quote or a dollar tag that is never closed matches by itself. An escape string can continue on the next line. */
const TOKEN = new RegExp(
  [
    String.raw`[ \t\n\f\v]+|--[^\n]*|/\*`,
    String.raw`[eE]'(?:[^'\\]|\\[^]|''|'[ \t]*\n\s*')*'|'[^']*'|"[^"]*"`,
    String.raw`(\$(?:${WORD})?\$)(?:[^]*?\1)?`,
    String.raw`${WORD}(?:\$[\w$]*)?|[^]`,
  ].join('|'),
  'y',
);
const UNCLOSED = new RegExp(String.raw`^(?:['"]|/\*|\$(?:${WORD})?\$)$`);
const ROUTINE = /^create (or replace )?(function|procedure) /;
const DISCARDS_CHANGES = /^(abort|prepare transaction|rollback(?! ((work|transaction) )?to ))\b/;

/** Throws WrongUsage for a file that cannot do what its author meant. */
export function statementsOf(mask: Mask): readonly Statement[] {
  if (Buffer.byteLength(mask.sql) > MASK_BYTES_MAX)
    throw unusable(mask, `it is larger than ${MASK_BYTES_MAX / 1000} kB`);
  const text = mask.sql.replaceAll(/\r+\n|\r/g, '\n');
  const statements = groupsOf(tokensOf(mask, text)).flatMap((tokens) => {
    const [first] = tokens;
    const last = tokens.at(-1);
    if (first === undefined || last === undefined) return [];
    if (DISCARDS_CHANGES.test(openingOf(tokens)))
      throw unusable(mask, `line ${first.line} would discard the changes, and leave the copy unmasked`);
    return { line: first.line, sql: text.slice(first.start, last.start + last.text.length) };
  });
  if (statements.length === 0) throw unusable(mask, 'it has no SQL statement');
  return statements;
}

function unusable({ file }: Mask, reason: string): WrongUsage {
  return new WrongUsage(DUMP_ERRORS.unusableMask({ file, reason }));
}

/** Leaves out white space and comments. */
function tokensOf(mask: Mask, text: string): readonly Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (let start = 0; start < text.length;) {
    const token = tokenAt(text, start);
    const isCode = !/^([ \t\n\f\v]|--|\/\*[^])/.test(token);
    const problem = isCode ? problemOf(token) : undefined;
    if (problem !== undefined) throw unusable(mask, `line ${line} ${problem}`);
    if (isCode) tokens.push({ text: token, line, start });
    line += token.split('\n').length - 1;
    start += token.length;
  }
  return tokens;
}

/** Comments can be nested. */
function tokenAt(text: string, start: number): string {
  TOKEN.lastIndex = start;
  const [token = ''] = TOKEN.exec(text) ?? [];
  if (token !== '/*') return token;
  let depth = 0;
  for (const { 0: mark, index } of text.slice(start).matchAll(/\/\*|\*\//g)) {
    depth += mark === '/*' ? 1 : -1;
    if (depth === 0) return text.slice(start, start + index + mark.length);
  }
  return token;
}

function problemOf(token: string): string | undefined {
  if (UNCLOSED.test(token)) return `opens ${token} and never closes it`;
  if (token === '\\') return 'has a psql command, but only SQL is allowed';
  // A name with a wrong character would match no row, and silently leave its data unmasked.
  return /[\0\uFFFD]/.test(token) ? 'is not valid text; save the file as UTF-8' : undefined;
}

function openingOf(tokens: readonly Token[]): string {
  return tokens
    .slice(0, 4)
    .map(({ text }) => `${text.toLowerCase()} `)
    .join('');
}

/** A semicolon ends no statement inside parentheses, or between a routine's BEGIN ATOMIC and END. */
function groupsOf(tokens: readonly Token[]): readonly (readonly Token[])[] {
  const groups: Token[][] = [];
  let group: Token[] = [];
  let depth = 0;
  for (const token of tokens) {
    const word = token.text.toLowerCase();
    if (word === ';' && depth <= 0) {
      groups.push(group);
      group = [];
      depth = 0;
      continue;
    }
    const isInRoutine = /^(atomic|case|end)$/.test(word) && ROUTINE.test(openingOf(group));
    if (word === ')' || (isInRoutine && word === 'end')) depth -= 1;
    else if (word === '(' || isInRoutine) depth += 1;
    group.push(token);
  }
  return [...groups, group];
}
