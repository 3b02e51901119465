// Matches the statements that have failed, from PostgreSQL's log, with those that have worked, from pg_stat_statements.
// Nothing is kept for a statement until it fails, because the extension's totals already say how often it has worked.
import { detailKey, detailParts } from '../details.ts';
import { grouped, top } from '../series.ts';
import { shapeOf } from '../shape.ts';
import { keyParts } from '../usage.ts';
import type { StatementCounter } from './statements.ts';
import { storedText } from './stored-text.ts';
import type { Variants } from './variants.ts';

export interface StatementResults {
  readonly failures: readonly Readonly<{
    /** It is the same on every member. */
    key: string;
    /** Without values. Empty unless the statement has worked, because in a text that was never parsed a value can look like a name. */
    text: string;
    database: string;
    kind: string;
    message: string;
    count: number;
    /** It has also worked in this slice. */
    isMixed: boolean;
  }>[];
  /** How often the statement with this key has worked on this server. Undefined or 0 if that is not known. */
  readonly callsOf: (key: string) => number | undefined;
}

type Failed = Readonly<Record<'statement' | 'database' | 'kind' | 'message', string>>;

const TEXT_CHARS = 120;
/** The limits for one slice, and for the statements of one request. */
const ERRORS_MAX = 50;
const PARTS_MAX = 10;
const QUOTED = String.raw`"[^"]*"|'[^']*'|--[^\n\r]*|\/\*[^]*?(?:\*\/|$)`;
const PART = new RegExp(String.raw`(?:${QUOTED}|[^;])+`, 'g');
/** The constants that pg_stat_statements replaces and `shapeOf` does not. The first group is left as it is. */
const CONSTANT = new RegExp(
  String.raw`(${QUOTED}|\b(?:is\s+not|is|not)\s+(?:null|true|false)\b)|\b(?:null|true|false)\b|\be'[^']*'|(?<=[=<>(,[]\s?)-\d[\d.]*`,
  'gi',
);

export function statementResults(
  failed: readonly Failed[],
  variants: Pick<Variants, 'keysOf'>,
  counter: Pick<StatementCounter, 'totalsOf'>,
): StatementResults {
  const totalsOf = (key: string): ReturnType<StatementCounter['totalsOf']> => {
    const [shape = '', database = ''] = detailParts(key);
    return counter.totalsOf(variants.keysOf(shape, database));
  };
  const same = grouped(failed, (it) => detailKey(it.statement, it.database, it.kind, it.message));
  // The rarest come first, because a statement that fails often is reported by its rate.
  const failures = top(same.values(), (all) => -all.length, ERRORS_MAX).flatMap((all) => {
    const [{ statement, database: logged, kind, message }] = all;
    return partsOf(statement).map((part) => {
      const shape = shapeOf(part.replaceAll(CONSTANT, (_, kept?: string) => kept ?? '?'));
      const database = logged || onlyDatabase(variants.keysOf(shape, ''));
      const key = detailKey(shape, database);
      const { calls, newCalls } = totalsOf(key);
      const text = calls > 0 ? storedText(part, TEXT_CHARS, 'all') : '';
      return { key, text, database, kind, message, count: all.length, isMixed: newCalls > 0 };
    });
  });
  return { failures, callsOf: (key) => totalsOf(key).calls };
}

/** Where a statement has worked. Empty unless that is one database. */
function onlyDatabase(keys: readonly string[]): string {
  const [first = '', second] = new Set(keys.map((key) => keyParts(key).database));
  return second === undefined ? first : '';
}

/** The log has a whole request, which may consist of several statements. Those before the one that fails go on working. */
function partsOf(request: string): readonly string[] {
  return (request.match(PART) ?? []).filter((part) => part.trim() !== '').slice(0, PARTS_MAX);
}
