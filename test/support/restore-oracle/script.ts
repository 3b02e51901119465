// Collects the statements of one generated database, and what the checks need to know about it.
import type { Chance } from '../../../sim/time/chance.ts';
import { identifier, literal } from '../../../src/core/model/sql-quote.ts';
import type { Expression, Resolution } from './column-types.ts';

export const DATABASE = 'shop';
export const OWNER = 'app';
/** Roles without a login, which get grants and policies. */
export const GRANTEES = ['clerk', 'Night Shift'] as const;

export interface Routine {
  /** Qualified and quoted. */
  readonly name: string;
  readonly bareName: string;
  /** Counts the functions that it calls. */
  readonly resolution: Resolution;
  /** What it calls from an SQL-standard body, if it has no path of its own. Only such a helper may get a path in its place. */
  readonly callee?: Routine | undefined;
  /** Whether an index, a constraint, a generated column or the like calls it, so that it can run without a session's path. */
  isEvaluated: boolean;
}

/** A query of the application. */
export interface Probe {
  readonly table: string;
  readonly path: string;
  readonly sql: string;
}

/** A table or a materialized view whose values may differ, if the result says that the routine's path is a guess. */
interface Guess {
  /** Without its schema. */
  readonly relation: string;
  readonly routine: Routine;
}

export interface Script {
  /** A superuser's session runs them in this order. */
  readonly statements: string[];
  /** They run last. */
  readonly closing: string[];
  /** They remove the objects that no restore can create, whose names have `obstacle`. They run after the dump. */
  readonly repairs: string[];
  readonly routines: Routine[];
  readonly probes: Probe[];
  readonly guesses: Guess[];
  /** Qualified and quoted. */
  readonly tables: string[];
  readonly extensions: readonly string[];
}

export function emptyScript(extensions: readonly string[]): Script {
  return { statements: [], closing: [], repairs: [], routines: [], probes: [], guesses: [], tables: [], extensions };
}

const ODD_NAMES = ['Order Items ', 'größe_', 'it\'s "a" ', 'a.b;', 'TABLE x '];
const COMMENTS = ['plain', 'it\'s "quoted" \\ ü', 'two\nlines;', '\n--\n-- TOC entry 1 (class 0 OID 0)\n--\n'];

/** One schema of the script. Tenants get equal streams of chance, and so equal objects. */
export class Scope {
  readonly script: Script;
  readonly chance: Chance;
  /** Quoted. */
  readonly schema: string;
  /** The search path of the sessions that use it. */
  readonly path: string;
  readonly isTenant: boolean;
  #count = 0;

  constructor(script: Script, chance: Chance, place: Pick<Scope, 'schema' | 'path' | 'isTenant'>) {
    this.script = script;
    this.chance = chance;
    this.schema = place.schema;
    this.path = place.path;
    this.isTenant = place.isTenant;
  }

  add(...statements: readonly string[]): void {
    this.script.statements.push(...statements);
  }

  sometimes(probability: number, ...statements: readonly string[]): void {
    if (this.chance.happens(probability)) this.add(...statements);
  }

  /** A new name, quoted. */
  name(stem: string): string {
    const odd = this.chance.happens(0.12) ? this.chance.pick(ODD_NAMES) : undefined;
    return identifier(`${odd ?? ''}${stem}_${(this.#count += 1)}`);
  }

  qualifiedName(stem: string): string {
    return `${this.schema}.${this.name(stem)}`;
  }

  /** Creates an object, and may give it a comment. `object` is as in COMMENT ON. */
  create(statement: string, object: string): void {
    this.add(statement);
    this.comment(object);
  }

  comment(object: string): void {
    this.sometimes(0.4, `comment on ${object} is ${literal(this.chance.pick(COMMENTS) ?? '')}`);
  }

  grant(object: string, ...privileges: readonly string[]): void {
    const role = this.grantee();
    const option = this.chance.happens(0.2) ? ' with grant option' : '';
    this.sometimes(0.3, `grant ${this.chance.pick(privileges)} on ${object} to ${role}${option}`);
  }

  grantee(): string {
    return identifier(this.chance.oneOf(...GRANTEES));
  }

  isInstalled({ extension }: Pick<Expression, 'extension'>): boolean {
    return extension === undefined || this.script.extensions.includes(extension);
  }

  probe(table: string, sql: string): void {
    this.script.probes.push({ table, sql, path: this.path });
  }

  repeat(low: number, high: number, work: () => void): void {
    for (let left = this.chance.integer(low, high); left > 0; left -= 1) work();
  }
}
