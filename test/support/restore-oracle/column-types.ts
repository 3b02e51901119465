// The column types of generated schemas, with the expressions that functions compute from a value `v` of each.

/**
 * Whether a name in an expression depends on the search path. `plain` names only what is in pg_catalog. For `doubtful`, only the
 * server could tell. `searching` fails without a path, or silently means something else, as `=` does on citext.
 */
export type Resolution = 'plain' | 'doubtful' | 'searching';

export interface Expression {
  readonly sql: string;
  readonly resolution: Resolution;
  /** The extension without which it cannot be used. */
  readonly extension?: string | undefined;
}

export interface ColumnType {
  readonly name: string;
  readonly extension?: string;
  /** Of row number `n`. */
  readonly value: string;
  /** They return bool. */
  readonly tests: readonly Expression[];
  /** They return text. */
  readonly keys: readonly Expression[];
  /** An index other than a B-tree, with `v` for the column. */
  readonly index?: Expression;
}

const plain = (sql: string, extension?: string): Expression => ({ sql, extension, resolution: 'plain' });
const doubtful = (sql: string): Expression => ({ sql, resolution: 'doubtful' });
const searching = (sql: string, extension?: string): Expression => ({ sql, extension, resolution: 'searching' });

const WORD = String.raw`(array['new', 'paid', 'NEW', 'Zoë', E'tab\t\\.\nline', 'it''s'])[1 + n % 6]`;

export const EXTENSIONS = ['citext', 'hstore', 'ltree', 'pg_trgm', 'unaccent', 'pgcrypto', 'intarray', 'btree_gist'];

export const TEXT: ColumnType = {
  name: 'text',
  value: WORD,
  tests: [
    ...["v = 'new' or v = 'paid'", "v in ('new', 'paid')", "v like 'n%'", 'length(v) > 3', "v ~ '^[a-z]+$'"].map(
      (sql) => plain(sql),
    ),
    searching("similarity(v, 'new') > 0.5", 'pg_trgm'),
    searching("v::citext = 'new'", 'citext'),
  ],
  keys: [
    ...['lower(v)', "v || '-' || v", "case v when 'new' then 'open' else 'closed' end", "replace(v, 'n', 'x')"].map(
      (sql) => plain(sql),
    ),
    searching('unaccent(v)', 'unaccent'),
    searching("encode(digest(v, 'sha1'), 'hex')", 'pgcrypto'),
  ],
  index: plain('gin (v gin_trgm_ops)', 'pg_trgm'),
};

export const COLUMN_TYPES: readonly ColumnType[] = [
  TEXT,
  {
    name: 'int',
    value: 'n * 7 % 10',
    tests: [plain('v > 3'), plain('v between 2 and 7'), plain('v % 2 = 0')],
    keys: [plain('(v * 2)::text'), plain("lpad(v::text, 4, '0')")],
    index: plain('gist (v)', 'btree_gist'),
  },
  {
    name: 'numeric',
    value: 'n / 7.0',
    tests: [plain('v >= 1 and v <> 2')],
    keys: [plain('round(v, 1)::text')],
    index: plain('brin (v)'),
  },
  {
    name: 'date',
    value: "date '2020-01-02' + n * 20",
    tests: [plain("v < date '2020-06-01'")],
    keys: [plain("(v - date '2020-01-01')::text")],
  },
  {
    name: 'jsonb',
    value: `jsonb_build_object('k' || n % 2, ${WORD})`,
    tests: [plain("v ? 'k1'"), plain(`v @> '{"k0": "new"}'`)],
    keys: [plain("v ->> 'k0'")],
    index: plain('gin (v jsonb_path_ops)'),
  },
  {
    name: 'int[]',
    value: 'array[n % 3, n % 5]',
    // intarray has an operator of this name, which wins over the one for all arrays.
    tests: [plain('cardinality(v) > 1'), doubtful('v && array[1, 2]'), searching('icount(uniq(v)) > 1', 'intarray')],
    keys: [plain("array_to_string(v, ',')")],
  },
  {
    name: 'citext',
    extension: 'citext',
    value: `(${WORD})::citext`,
    tests: [
      ...["v = 'new'", "v in ('new', 'paid')", "v like 'n%'", "nullif(v, 'new') is null", "strpos(v, 'n') > 0"].map(
        (sql) => searching(sql),
      ),
      doubtful("v::text = 'new'"),
    ],
    keys: [
      searching("replace(v, 'n', 'x')"),
      searching("case v when 'new' then 'a' else 'b' end"),
      doubtful('v::text'),
    ],
  },
  {
    name: 'hstore',
    extension: 'hstore',
    value: `hstore('k' || n % 2, ${WORD})`,
    tests: [searching("v ? 'k1'")],
    keys: [searching("v -> 'k0'")],
    index: plain('gin (v)'),
  },
  {
    name: 'ltree',
    extension: 'ltree',
    value: "('top.' || n % 3 || repeat('.leaf', n % 2))::ltree",
    tests: [searching('nlevel(v) > 2'), searching("v <@ 'top.1'")],
    keys: [searching('subpath(v, 0, 2)::text')],
    index: plain('gist (v)'),
  },
  ...[
    ['timestamptz', "timestamptz '2020-03-29 00:30+00' + n * interval '1 hour'"],
    ['interval', "n * interval '-1 day 2 hours'"],
    ['float8', 'n / 3.0::float8'],
    ['bytea', "decode(md5(n::text), 'hex')"],
    ['uuid', 'md5(n::text)::uuid'],
    ['money', '(n * 1234.5)::money'],
  ].map(([name = '', value = '']) => ({ name, value, tests: [plain('v is not null')], keys: [] })),
];

/** Replaces the value `v` in an expression. */
export function applied(sql: string, value: string): string {
  return sql.replaceAll(/\bv\b/g, () => value);
}
