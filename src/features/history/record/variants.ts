// Remembers which query IDs are variants of one statement, and which are Kornak's own. A statement keeps the key of its first variant.
import { grouped, rounded, sum, top } from '../series.ts';
import { shapeOf } from '../shape.ts';
import { keyParts, QuerySum, type QueryUsage, timeOf } from '../usage.ts';
import { lowBitsOf } from './differences.ts';
import type { FoundText } from './lookup.ts';
import type { KnownText } from './texts.ts';

interface Statement {
  readonly key: string;
  readonly shape: string;
  readonly isOwn: boolean;
  /** The first variant may have been evicted from pg_stat_statements since. */
  lastUsed: string;
}

/** Twice the default of pg_stat_statements.max. Beyond it, everything is learned again. */
const KEYS_MAX = 10_000;
const VARIANTS_MAX = 500;
const LOOKUP_KEYS_MAX = 2_000;
/** Unknown entries with this much time or this many calls could hide the busiest query. */
const URGENT = { ms: 500, calls: 1_000 };
const OWN_HEAVY_MS = 3_000;
/** By default, PostgreSQL cuts the text of a running statement just above this. */
const RUNNING_BYTES_MAX = 1_000;

export class Variants {
  readonly #byKey = new Map<string, Statement>();
  readonly #byShape = new Map<string, Statement>();
  /** The keys of the applications' statements in all databases, by shape. */
  readonly #keys = new Map<string, readonly string[]>();
  readonly #singles = new Set<number>();
  /** The texts that were found since the last `takeTexts`. */
  #texts = new Map<string, KnownText>();

  /** Whether the key with these `lowBitsOf` is an application's statement with no other variant. */
  isSingle(lowBits: number): boolean {
    return this.#singles.has(lowBits);
  }

  /** Unlike its key, the shape of a statement is the same on every member. */
  shapeOf(key: string): string | undefined {
    return this.#byKey.get(key)?.shape;
  }

  /** The variants of an application's statement. An empty `database` stands for all. */
  keysOf(shape: string, database: string): readonly string[] {
    return (this.#keys.get(shape) ?? []).filter((key) => database === '' || keyParts(key).database === database);
  }

  /** The keys whose text must be looked up, busiest first. */
  unknown(counted: readonly QueryUsage[]): { readonly keys: readonly string[]; readonly isUrgent: boolean } {
    const queries = counted.filter(({ key }) => !this.#byKey.has(key));
    return {
      keys: top(queries, ({ ms }) => ms, LOOKUP_KEYS_MAX).map(({ key }) => key),
      isUrgent: sum(queries.map(({ ms }) => ms)) >= URGENT.ms || sum(queries.map(({ calls }) => calls)) >= URGENT.calls,
    };
  }

  learn(found: readonly FoundText[]): void {
    if (this.#byKey.size + found.length > KEYS_MAX) this.#forget();
    for (const { key, text, shape, is_own: isOwn } of found) {
      const statement = this.#byKey.get(key) ?? this.#add(key, shape, isOwn);
      // A variant may have been recorded under its own key before it was known.
      for (const each of [statement.key, key])
        if (!this.#texts.has(each)) this.#texts.set(each, { text, shape: statement.shape });
    }
  }

  /** One query for each statement. One that looks like Kornak's is kept only while it is heavy. */
  merged(queries: readonly QueryUsage[], runningTexts: ReadonlyMap<string, string>): readonly QueryUsage[] {
    const keyOf = this.#keyFinder(runningTexts);
    return [...grouped(queries, ({ key }) => keyOf(key))]
      .map(([key, parts]) => sumOfVariants(key, parts))
      .filter((query) => this.#byKey.get(query.key)?.isOwn !== true || timeOf(query) >= OWN_HEAVY_MS);
  }

  /** Returns the variant of each statement that pg_stat_statements most likely has. */
  lastUsed(keys: readonly string[]): readonly string[] {
    return keys.map((key) => this.#byKey.get(key)?.lastUsed ?? key);
  }

  /** The text of a running statement stands in until a call has succeeded. */
  takeTexts(runningTexts: ReadonlyMap<string, string> = new Map()): ReadonlyMap<string, KnownText> {
    const running = [...runningTexts].map(([key, text]) => [key, { text, isRunning: true }] as const);
    const texts = new Map<string, KnownText>([...running, ...this.#texts]);
    this.#texts = new Map();
    return texts;
  }

  /** pg_stat_statements has no entry for a variant whose calls all time out, so that one is recognized by its running text. */
  #keyFinder(runningTexts: ReadonlyMap<string, string>): (key: string) => string {
    const unknown = [...runningTexts]
      .filter(
        ([key, text]) => !this.#byKey.has(key) && Buffer.byteLength(text) < RUNNING_BYTES_MAX && !/;\s*\S/.test(text),
      )
      .map(([key, text]) => ({ key, name: nameOf(key, shapeOf(text), false) }));
    const guessed = new Map(
      [...grouped(unknown, ({ name }) => name)].flatMap(([name, same]) =>
        same.map(({ key }) => [key, this.#byShape.get(name)?.key ?? same[0].key] as const),
      ),
    );
    return (key) => {
      const statement = this.#byKey.get(key);
      if (statement !== undefined) statement.lastUsed = key;
      return statement?.key ?? guessed.get(key) ?? key;
    };
  }

  #add(key: string, shape: string, isOwn: boolean): Statement {
    const name = nameOf(key, shape, isOwn);
    const statement = this.#byShape.get(name) ?? { key, shape, isOwn, lastUsed: key };
    this.#byShape.set(name, statement);
    this.#byKey.set(key, statement);
    if (!isOwn) this.#keys.set(shape, [...(this.#keys.get(shape) ?? []), key].slice(-VARIANTS_MAX));
    if (statement.key !== key) this.#singles.delete(lowBitsOf(statement.key));
    else if (!isOwn) this.#singles.add(lowBitsOf(key));
    return statement;
  }

  #forget(): void {
    for (const each of [this.#byKey, this.#byShape, this.#keys, this.#singles]) each.clear();
  }
}

function nameOf(key: string, shape: string, isOwn: boolean): string {
  return `${shape} ${isOwn} ${keyParts(key).database}`;
}

/** The earlier means are weighted by the present calls, because a longer list takes longer. */
function sumOfVariants(key: string, parts: readonly QueryUsage[]): QueryUsage {
  if (parts.length === 1 && parts[0]?.key === key) return parts[0];
  const all = parts.reduce<QuerySum>((query, part) => query.add(part), new QuerySum(key));
  const known = parts.filter(({ was }) => was !== undefined);
  if (known.length === 0) return all;
  const mean = (field: 'was' | 'was_blocks'): number =>
    sum(known.map((part) => part.calls * (part[field] ?? 0))) / sum(known.map(({ calls }) => calls));
  return Object.assign(all, { was: rounded(mean('was')), was_blocks: Math.round(mean('was_blocks')) });
}
