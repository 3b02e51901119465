// Finds the names that a function's text may look up. It does not parse the text, and errs towards more names. Pure.

/** A function's name ends with an opening parenthesis. */
export interface Mentions {
  readonly bare: readonly string[];
  readonly qualified: readonly { readonly schema: string; readonly name: string }[];
  /** Whether it has only parameters, numbers, operators and a few keywords. */
  readonly isFormula: boolean;
}

interface Token {
  /** Empty for an operator. */
  readonly written: string;
  readonly names: readonly string[];
  readonly isQualified: boolean;
  /** Whether it is next to no cast, parenthesis or quote. */
  readonly isAlone: boolean;
}

const QUOTED_OR_COMMENT = /"[^"]*"|'((?:[^']|'')*)'|--[^\r\n]*|\/\*[^]*?\*\//g;
/** With dollar quotes, escape strings or nested comments, the pattern above could take code for a string or a comment. */
const HARD_TO_SPLIT = /\$(?:[\p{L}_][\p{L}\d_]*)?\$|\\'|\/\*(?:(?!\*\/)[^])*\/\*/u;
/** A string can name a sequence, a dictionary or a function, or hold a query. */
const NAME = /^\s*(?:"[^"]*"|[\p{L}\d_$.])+\s*(?:$|\()/u;
const QUERY = /\b(?:select|table|values)\b/i;
/** A dot that ends a number qualifies nothing. */
const TOKEN =
  /((?<!\b\d+)\.\s*|::\s*)?(?:"((?:[^"\n]|"")+)"|([\p{L}_][\p{L}\d_$]*)|([-+*/<>=~!@#%^&|`?]+))(?=\s*([('])?)/gu;
/** Without one of these, a word in an SQL function cannot be the name of a table. */
const READS_TABLES = /\b(?:from|table|into|update|truncate|lock|create|alter|drop)\b/i;
const OF_FORMULA =
  /^(?:[-+*/<>=~!@#%^&|`?]+\(?|(?:select|begin|return|end|and|or|not|is|null|true|false|case|when|then|else|in|between|coalesce|abs)\(?)$/;

/** The operators that a keyword looks up. */
const IMPLIED = new Map<string, readonly string[]>([
  ...['case', 'distinct', 'nullif', 'using', 'natural'].map((word) => [word, ['=']] as const),
  ['in', ['=', '<>']],
  ['!=', ['<>']],
  ['between', ['<', '<=', '>', '>=']],
  ['like', ['~~', '!~~']],
  ['ilike', ['~~*', '!~~*']],
  ['similar', ['~', '!~']],
]);

function withoutProse(body: string): string {
  if (HARD_TO_SPLIT.test(body)) return body;
  const hasObjectType = /\breg(?!exp)[a-z]+/i.test(body);
  // A query can be put together from any of the strings.
  const hasQuery = [...body.matchAll(QUOTED_OR_COMMENT)].some(([, content = '']) => QUERY.test(content));
  return body.replaceAll(QUOTED_OR_COMMENT, (text, content: string | undefined, at: number) => {
    if (content === undefined) return text.startsWith('"') ? text : ' ';
    const isOperand = !hasObjectType && /(?:=|<>|\|\|) ?$/.test(body.slice(Math.max(0, at - 3), at));
    return hasQuery || (NAME.test(content) && !isOperand) ? text : "''";
  });
}

/** In "a=-1", the sign is an operator of its own. A comment can follow an operator directly. */
function operatorsIn(symbols: string): readonly string[] {
  return symbols.split(/--|\/\*|\*\//).flatMap((part) => {
    const [, first = part, signs = ''] = /^([-+*/<>=]+?)([-+]*)$/.exec(part) ?? [];
    return [first, ...signs.split('')];
  });
}

function tokensIn(text: string): readonly Token[] {
  return [...text.matchAll(TOKEN)].map(
    ({ 1: prefix = '', 2: quoted, 3: word = '', 4: symbols, 5: next = '', index }) => {
      const written = quoted?.replaceAll('""', '"') ?? word.replaceAll(/[A-Z]/g, (it) => it.toLowerCase());
      return {
        written,
        names: symbols === undefined ? [written, ...(next === '(' ? [`${written}(`] : [])] : operatorsIn(symbols),
        isQualified: prefix.startsWith('.'),
        isAlone: prefix === '' && next === '' && text[index - 1] !== "'",
      };
    },
  );
}

/** `parameters` are those of an SQL function. A word with the name of one is a value, unless it stands where a type or a table can. */
export function mentionsIn(body: string, parameters: readonly string[]): Mentions {
  const text = withoutProse(body);
  const values = READS_TABLES.test(text) ? [] : parameters;
  const bare = new Set<string>();
  const qualified = [] as Mentions['qualified'][number][];
  let previous = '';
  for (const { written, names, isQualified, isAlone } of tokensIn(text)) {
    const isValue = isAlone && values.includes(written) && !/^(as|collate)$/.test(previous);
    if (isQualified) qualified.push(...names.map((name) => ({ schema: previous, name })));
    else if (!isValue) for (const name of names.flatMap((each) => [each, ...(IMPLIED.get(each) ?? [])])) bare.add(name);
    previous = written;
  }
  const isFormula =
    qualified.length === 0 &&
    !/['[]|::/.test(text) &&
    [...bare].every((name) => OF_FORMULA.test(name) || parameters.includes(name));
  return { bare: [...bare], qualified, isFormula };
}
