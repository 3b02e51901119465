// Reads the proxies in haproxy.cfg, as far as `review` needs them. Conditional blocks are read as if every branch applied.

export interface Directive {
  readonly line: number;
  readonly words: readonly string[];
}

export interface Proxy {
  readonly kind: 'frontend' | 'backend' | 'listen';
  readonly name: string;
  readonly line: number;
  /** Those of its `defaults` section come first. */
  readonly directives: readonly Directive[];
}

const OTHER_SECTIONS = new Set(
  'global peers resolvers userlist mailers cache program http-errors ring log-forward fcgi-app crt-store traces acme'.split(
    ' ',
  ),
);
const WORD = /(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|[^\s"'#\\])+|#.*/g;
const PART = /\\(.)|"((?:\\.|[^"\\])*)"|'([^']*)'/g;
const VARIABLE = /\$\{(\w+)(?:\[\*\])?(?:-([^}]*))?\}|\$(\w+)/g;

export function parseProxies(text: string): readonly Proxy[] {
  const proxies: Proxy[] = [];
  const variables = new Map<string, string>();
  /** By name. The empty name holds the latest section. */
  const defaults = new Map<string, Directive[]>();
  let current: Directive[] = [];
  for (const [index, source] of text.split(/\r\n?|\n/).entries()) {
    const words = wordsOf(source, variables);
    const [keyword = '', name = '', value = ''] = words;
    const parent = words.includes('from') ? (words.at(-1) ?? '') : undefined;
    if (keyword === 'defaults') {
      current = parent === undefined ? [] : inherited(defaults, parent);
      defaults.set('', current).set(name, current);
    } else if (isProxyKind(keyword)) {
      current = inherited(defaults, parent);
      proxies.push({ kind: keyword, name, line: index + 1, directives: current });
    } else if (OTHER_SECTIONS.has(keyword)) current = [];
    else if (/^(pre)?setenv$/.test(keyword)) variables.set(name, value);
    else current.push({ line: index + 1, words });
  }
  return proxies;
}

function isProxyKind(word: string): word is Proxy['kind'] {
  return word === 'frontend' || word === 'backend' || word === 'listen';
}

function inherited(defaults: ReadonlyMap<string, readonly Directive[]>, name = ''): Directive[] {
  return [...(defaults.get(name) ?? [])];
}

/** Variables are expanded only in double quotes, and `${NAME[*]}` becomes several words. */
function wordsOf(line: string, variables: ReadonlyMap<string, string>): readonly string[] {
  const expanded = (text: string): string =>
    text.replaceAll(
      VARIABLE,
      (all, braced?: string, fallback?: string, bare?: string) =>
        variables.get(braced ?? bare ?? '') ?? fallback ?? all,
    );
  return (line.match(WORD) ?? [])
    .filter((word) => !word.startsWith('#'))
    .flatMap((word) => {
      const plain = word.replaceAll(
        PART,
        (_, escaped?: string, weak?: string, strong?: string) => escaped ?? strong ?? expanded(weak ?? ''),
      );
      return word.includes('[*]}') ? plain.split(/\s+/) : [plain];
    });
}
