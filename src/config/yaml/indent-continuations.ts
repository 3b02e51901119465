// Patroni's parser ignores indentation inside brackets and quotes. The library follows the specification and requires it.
import { CST, Lexer } from 'yaml';

const TOKEN = /"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*'|#.*|[[\]{}]|[\s,]+|[^\s,[\]{}"'][^\s,[\]{}]*/gy;
const CLOSED_QUOTE = /^(?:"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*')$/;
const NESTING: Readonly<Record<string, number>> = { '[': 1, '{': 1, ']': -1, '}': -1 };
const MARKERS: readonly string[] = [CST.DOCUMENT, CST.SCALAR];
/** Each repair scans the text again. This bounds the characters scanned in total. */
const SCANNED_MAX = 256 * 1024;

/** Indents the continuation lines of bracketed and quoted values that need it. That changes neither values nor line numbers. */
export function indentContinuations(written: string): string {
  let text = written;
  for (let scanned = text.length; scanned <= SCANNED_MAX; scanned += text.length) {
    const start = firstCutOff(text);
    const end = start === undefined ? undefined : endOf(text, start);
    if (start === undefined || end === undefined) break;
    const indent = ' '.repeat(text.slice(text.lastIndexOf('\n', start) + 1, start).search(/[^ ?-]|$/) + 1);
    const lines = text.slice(start, end).split('\n');
    if (lines.length === 1 || lines.length * indent.length > SCANNED_MAX) break;
    text = text.slice(0, start) + lines.join(`\n${indent}`) + text.slice(end);
  }
  return text;
}

/** The start of the first bracketed or quoted value that the library ends too early. */
function firstCutOff(text: string): number | undefined {
  let offset = 0;
  let start = 0;
  let depth = 0;
  let previous = '';
  for (const lexeme of new Lexer().lex(text)) {
    const isSyntax = previous !== CST.SCALAR;
    previous = lexeme;
    if (depth === 0) start = offset;
    if (lexeme === CST.FLOW_END || (isSyntax && /^["']/.test(lexeme) && !CLOSED_QUOTE.test(lexeme))) return start;
    if (isSyntax && lexeme.length === 1) depth += NESTING[lexeme] ?? 0;
    if (!MARKERS.includes(lexeme)) offset += lexeme.length;
  }
  return undefined;
}

/** Where that value ends if indentation is ignored. */
function endOf(text: string, start: number): number | undefined {
  let depth = 0;
  for (const { 0: token, index } of text.slice(start).matchAll(TOKEN)) {
    if (token.length === 1) depth += NESTING[token] ?? 0;
    if (depth === 0) return start + index + token.length;
  }
  return undefined;
}
