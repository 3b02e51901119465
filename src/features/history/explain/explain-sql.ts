// Writes the statements that show a query's plan without its values. Kornak only prints them.
import { withoutLiterals } from '../../../postgres/access/sql/without-literals.ts';
import { isCompleteQuery } from '../record/stored-text.ts';
import { withShortLists } from '../shape.ts';

export interface ExplainOptions {
  readonly version: number;
  /** Quoted. The plan is made with this role's rights, row security and schema. */
  readonly role: string | undefined;
  /** Quoted. For tables that are named without their schema. */
  readonly schemas: readonly string[];
}

const GENERIC_PLAN_SINCE = 160_000;
const QUOTED = String.raw`"[^"]*"`;
/** A quoted name can contain these. When they are pasted, they are keystrokes that can erase the EXPLAIN and send the rest. */
const CONTROL = /\p{Cc}/u;
/** psql would insert one of its variables at such a colon, as in a slice of an array. */
const QUOTED_OR_VARIABLE = /"[^"]*"|::|:(?=[^\0 =\]])/g;
/** Stands for a value until they are numbered. No statement can contain it. */
const VALUE = '\0';
/** These numbers are syntax, and withoutLiterals would remove them. */
const SYNTAX_NUMBERS =
  /(?<=\bby\s{1,9}(?:[^()']{1,200},\s{0,9})?|\b(?:varchar|char|character|varying|numeric|decimal|time|timestamp|timestamptz|bit|vector|halfvec)\((?:\d+,\s?)?)\d{1,4}\b(?!\.)/gi;
const KEPT_NUMBER = 'kornak_number_';
/** After a name or a bracket, `?` is an operator of jsonb. */
const BEFORE_VALUE =
  /(?:^|[^\p{L}\d_$")\]\0 ]|\b(?:select|where|and|or|not|on|when|then|else|case|between|like|ilike|to|escape|limit|offset|first|next|by|from|for|in|having|distinct|zone|interval|date|time|timestamp|timestamptz|rows|returning)) ?$/iu;
const TYPED_VALUE =
  /\b(interval|date|time(?:stamp)?(?:tz| with(?:out)? time zone)?|jsonb?|uuid|numeric|text|inet) \0/gi;
/** These take arguments of any type, so a parameter needs one. */
const ANY_ARGUMENTS = /^(?:jsonb?_build_(?:object|array)|concat|concat_ws|format|count|row|to_jsonb?)$/i;

/** One line with `$1` and so on for its values. Undefined unless it is all of one query. */
export function parameterized(sql: string): string | undefined {
  const plain = withSyntaxNumbers(withoutLiterals(sql.replaceAll(SYNTAX_NUMBERS, `${KEPT_NUMBER}$&`))).replace(
    / ?;$/,
    '',
  );
  // psql would take a backslash for a command of its own.
  if (!isCompleteQuery(plain) || plain.includes('\\') || CONTROL.test(plain)) return undefined;
  const { marked, names } = withValueMarks(
    withShortLists(plain.replaceAll(/(?<=[?\d]) (?=[)\]])/g, ''), '').replaceAll(
      /\bextract ?\((?:\$\d+|\?) from/gi,
      'extract(epoch from',
    ),
  );
  const text = marked
    // An array of parameters would be one of text.
    .replaceAll(/\barray ?\[\0\](?! ?::)/gi, VALUE)
    .replaceAll(TYPED_VALUE, `${VALUE}::$1`)
    .replaceAll(/\0 is (not )?null\b/gi, `${VALUE}::text IS $1NULL`)
    .replaceAll(/\b(generate_series ?\()\0(?=, ?\0)/gi, `$1${VALUE}::int`)
    .replaceAll(KEPT_NUMBER, '')
    .replaceAll(QUOTED_OR_VARIABLE, (token) => (token === ':' ? ': ' : token));
  // PostgreSQL needs numbers without gaps, and a parameter that appears twice must keep one number.
  const distinct = [...new Set(names)];
  const numbers = names.map((name) => distinct.indexOf(name) + 1).values();
  return withTypedArguments(text).replaceAll(VALUE, () => `$${numbers.next().value}`);
}

/** A stored text has lost them. A type works without its size, and columns are usually grouped from the first on. */
function withSyntaxNumbers(text: string): string {
  return text
    .replaceAll(
      /\b(varchar|char|character|varying|numeric|decimal|timestamp|timestamptz|vector)\(\?(?:, ?\?)?\)/gi,
      '$1',
    )
    .replaceAll(/\b(?:group|order) by \?(?:(?: asc| desc)?, ?\?)*/gi, (clause) => {
      let position = 0;
      return clause.replaceAll('?', () => String((position += 1)));
    });
}

/** `names` tells for each mark which parameter it is. */
function withValueMarks(text: string): { readonly marked: string; readonly names: readonly string[] } {
  const names: string[] = [];
  let result = '';
  for (const [index, part] of text
    .split(new RegExp(String.raw`(${QUOTED}|(?<![\p{L}\d_$])\$\d+|(?<![\w])[ebx]\?|\?)`, 'iu'))
    .entries()) {
    const isValue = index % 2 === 1 && !part.startsWith('"') && (part !== '?' || BEFORE_VALUE.test(result.slice(-20)));
    if (isValue) names.push(part.startsWith('$') ? part : String(index));
    result += isValue ? VALUE : part;
  }
  return { marked: result, names };
}

function withTypedArguments(text: string): string {
  const calls: string[] = [];
  return text.replaceAll(/"[^"]*"|(\w*) ?\(|\)|(?<=[(,] ?)\0(?= ?[,)])/g, (token: string, name: string | undefined) => {
    if (name !== undefined) calls.push(name);
    if (token === ')') calls.pop();
    return token === VALUE && ANY_ARGUMENTS.test(calls.at(-1) ?? '') ? `${VALUE}::text` : token;
  });
}

/** `query` is from `parameterized`. The transaction is read-only, because planning can call the application's functions. */
export function explainSql(query: string, { version, role, schemas }: ExplainOptions): readonly string[] {
  const count = new Set(query.replaceAll(/"[^"]*"/g, '').match(/(?<![\p{L}\d_$])\$\d+/gu)).size;
  const values = Array.from({ length: count }, () => 'NULL').join(', ');
  const explain =
    count === 0 || version >= GENERIC_PLAN_SINCE
      ? [`EXPLAIN ${count === 0 ? '' : '(GENERIC_PLAN) '}${query};`]
      : [
          'SET LOCAL plan_cache_mode = force_generic_plan;',
          `PREPARE slow_query AS ${query};`,
          `EXPLAIN EXECUTE slow_query(${values}); DEALLOCATE slow_query;`,
        ];
  const start = [
    'BEGIN READ ONLY;',
    ...(role === undefined ? [] : [`SET LOCAL ROLE ${role};`]),
    ...(schemas.length === 0 ? [] : [`SET LOCAL search_path = ${schemas.join(', ')}, public;`]),
  ];
  if (start.some((statement) => CONTROL.test(statement))) return [];
  return [start.join(' '), ...explain, 'ROLLBACK;'];
}
