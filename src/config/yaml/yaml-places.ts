import { type Document, isAlias, isMap, isNode, isScalar, isSeq, type Pair } from 'yaml';
import { type Finding, finding, type Location, type Path } from '../finding.ts';

/** A bound against a text made to be deep. */
const DEPTH_MAX = 64;

export function pathKey(path: Path): string {
  return path.join('\u0000');
}

/** Why a text that the library could read is of no use, by the codes of `yamlTrouble`. */
interface Unusable {
  readonly code: 'TOO_DEEP' | 'BAD_ALIAS' | 'TEMPLATE';
  readonly path: Path;
  readonly offset: number | undefined;
}

interface YamlPlaces {
  /** By `pathKey`. */
  readonly places: ReadonlyMap<string, Location>;
  readonly findings: readonly Finding[];
  readonly unusable: Unusable | undefined;
}

interface Walk {
  readonly document: Document;
  readonly placeAt: (offset: number) => Location;
  readonly places: Map<string, Location>;
  readonly findings: Finding[];
  unusable: Unusable | undefined;
}

/** Where each value of a document stands, with what is odd about it. */
export function yamlPlaces(document: Document, placeAt: (offset: number) => Location): YamlPlaces {
  const walk: Walk = { document, placeAt, places: new Map(), findings: [], unusable: undefined };
  visit(document.contents, [], walk);
  return walk;
}

function visit(node: unknown, path: Path, walk: Walk): void {
  if (path.length > DEPTH_MAX) walk.unusable ??= { code: 'TOO_DEEP', path: [], offset: undefined };
  if (isAlias(node) && node.resolve(walk.document) === undefined)
    walk.unusable ??= { code: 'BAD_ALIAS', path, offset: offsetOf(node) };
  if (walk.unusable !== undefined) return;
  if (isMap(node)) {
    for (const pair of node.items) visitPair(pair, path, walk);
  } else if (isSeq(node)) {
    for (const [index, item] of node.items.entries()) visitChild(item, item, [...path, String(index)], walk);
  }
}

function visitPair(pair: Pair, path: Path, walk: Walk): void {
  if (!isScalar(pair.key)) {
    walk.unusable ??= { code: 'TEMPLATE', path, offset: offsetOf(pair.key) };
    return;
  }
  const childPath = [...path, String(pair.key.value)];
  if (walk.places.has(pathKey(childPath))) walk.findings.push(duplicate(childPath, offsetOf(pair.key), walk));
  visitChild(pair.key, pair.value, childPath, walk);
}

/** `placed` says where the value stands: its key, or the value itself in a list. */
function visitChild(placed: unknown, value: unknown, path: Path, walk: Walk): void {
  const offset = offsetOf(placed);
  if (offset !== undefined) walk.places.set(pathKey(path), walk.placeAt(offset));
  visit(value, path, walk);
}

function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}

function duplicate(path: Path, offset: number | undefined, walk: Walk): Finding {
  const location = offset === undefined ? undefined : walk.placeAt(offset);
  const reason = 'stands here for the second time; the last one counts';
  return finding({ path, reason, location, severity: 'warning' });
}
