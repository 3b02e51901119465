// From the syntax tree to values, in linear time. The library's own conversion searches the document again for every alias.
import { type Alias, isAlias, isMap, isNode, isPair, isScalar, isSeq, type Pair, type Scalar } from 'yaml';
import { NAMED_MAX } from '../../core/basics/first-few.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { type Finding, finding, type Location, type Path, pathKey } from '../finding.ts';
import { TOO_MANY_VALUES, VALUES_MAX } from './limits.ts';
import { doubtAbout, strayInScalar, strayTrouble } from './stray-characters.ts';
import { syntaxTrouble, UnusableYaml, type YamlTrouble } from './yaml-trouble.ts';

/** No setting has a longer path. A value further down is located by the nearest map around it. */
const PLACED_LENGTH_MAX = 256;
const UNFINISHED = Symbol('unfinished');

/** Converts one document. An alias shares its anchor's value, so check the result with `exceededLimit` before walking it. */
export class YamlValues {
  /** By `pathKey`. */
  readonly places = new Map<string, Location>();
  readonly warnings: Finding[] = [];
  readonly #anchors = new Map<string, unknown>();
  readonly #text: string;
  readonly #locate: (offset: number) => Location;
  #merged = 0;

  constructor(text: string, locate: (offset: number) => Location) {
    this.#text = text;
    this.#locate = locate;
  }

  /** Throws UnusableYaml. */
  convert(node: unknown, path: Path): unknown {
    if (isAlias(node)) return this.#alias(node, path);
    const anchor = isNode(node) ? node.anchor : undefined;
    if (anchor !== undefined) this.#anchors.set(anchor, UNFINISHED);
    const value = this.#content(node, path);
    if (anchor !== undefined) this.#anchors.set(anchor, value);
    return value;
  }

  #content(node: unknown, path: Path): unknown {
    if (isScalar(node)) return this.#scalar(node, path);
    if (isMap(node)) return this.#map(node.items, path);
    if (isPair(node)) return this.#map([node], path);
    if (isSeq(node)) return node.items.map((item, index) => this.#child(item, item, [...path, String(index)]));
    return null;
  }

  #alias(node: Alias, path: Path): unknown {
    const value = this.#anchors.get(node.source);
    if (value !== undefined && value !== UNFINISHED) return value;
    throw new UnusableYaml(syntaxTrouble(value === undefined ? 'BAD_ALIAS' : 'CIRCULAR_ALIAS'), offsetOf(node), path);
  }

  #scalar(node: Scalar, path: Path): unknown {
    const [start = 0, end = 0] = node.range ?? [];
    const source = this.#text.slice(start, end);
    const isPlain = node.type === 'PLAIN';
    const stray = strayInScalar(source, isPlain);
    if (stray >= 0) throw new UnusableYaml(strayTrouble(source.charAt(stray)), start + stray, path);
    const doubt = isPlain ? doubtAbout(source) : undefined;
    if (doubt !== undefined) this.#warn(doubt, path, start);
    const { value } = node;
    // No file, argument or variable can hold it.
    if (typeof value === 'string' && value.includes('\0')) throw new UnusableYaml(strayTrouble('\0'), start, path);
    return isExact(value) ? value : (node.source ?? source);
  }

  #map(pairs: readonly Pair[], path: Path): JsonRecord {
    const own = new Map<string, unknown>();
    const inherited = new Map<string, unknown>();
    for (const { key, value } of pairs) {
      if (isScalar(key) && typeof key.value === 'symbol') {
        this.#merge(inherited, value, path);
        continue;
      }
      const name = this.#key(key, path);
      if (own.has(name)) this.#warn(DUPLICATE, [...path, name], offsetOf(key));
      own.set(name, this.#child(key, value, [...path, name]));
    }
    return Object.fromEntries(inherited.size === 0 ? own : [...inherited, ...own]);
  }

  #key(node: unknown, path: Path): string {
    const key = this.convert(node, path) ?? '';
    if (typeof key === 'string' || typeof key === 'number' || typeof key === 'boolean') return String(key);
    throw new UnusableYaml(syntaxTrouble('TEMPLATE'), offsetOf(node), path);
  }

  /** `<<: *a` or `<<: [*a, *b]`. In a list, the first map that has a key wins. */
  #merge(into: Map<string, unknown>, node: unknown, path: Path): void {
    for (const source of [this.convert(node, path)].flat().toReversed()) {
      if (!isRecord(source)) throw new UnusableYaml(syntaxTrouble('BAD_MERGE'), offsetOf(node), path);
      const entries = Object.entries(source);
      this.#merged += entries.length + 1;
      if (this.#merged > VALUES_MAX)
        throw new UnusableYaml({ kind: 'limitExceeded', reason: TOO_MANY_VALUES }, offsetOf(node));
      for (const [key, value] of entries) into.set(key, value);
    }
  }

  /** `marker` gives the position: the value's key, or in a list the value itself. */
  #child(marker: unknown, node: unknown, path: Path): unknown {
    if (path.reduce((length, key) => length + key.length, 0) <= PLACED_LENGTH_MAX)
      this.places.set(pathKey(path), this.#locate(offsetOf(marker)));
    if (this.places.size > VALUES_MAX)
      throw new UnusableYaml({ kind: 'limitExceeded', reason: TOO_MANY_VALUES }, offsetOf(marker));
    return this.convert(node, path);
  }

  #warn(trouble: YamlTrouble, path: Path, offset: number): void {
    if (this.warnings.length < NAMED_MAX)
      this.warnings.push(finding({ ...trouble, path, location: this.#locate(offset), severity: 'warning' }));
  }
}

const DUPLICATE: YamlTrouble = {
  kind: 'duplicateKey',
  reason: 'appears more than once, and the last value hides the others',
};

/** Whether JSON can hold the value without changing it. Others, such as .inf or a 20-digit number, stay the text they were. */
function isExact(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  return value === null || typeof value === 'string' || typeof value === 'boolean';
}

function offsetOf(node: unknown): number {
  return (isNode(node) ? node.range?.[0] : undefined) ?? 0;
}
