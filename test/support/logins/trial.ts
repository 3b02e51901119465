// The state of one random sequence of commands, and the comparison of a real server with the model.
import { nat, sample } from 'fast-check';
import { expect } from 'vitest';
import type { Query } from '../../../src/features/feature.ts';
import { type Address, withQuery } from '../lone-server.ts';
import { abilitiesIn, ability, type Database, type Login, type Model } from './model.ts';
import type { LoginServer } from './server.ts';

/** No login, wrong password, no privilege, a connection limit, and a read-only server. Any other error fails the test. */
const REFUSALS = new Set(['28000', '28P01', '42501', '53300', '25006']);
const DATABASES = "select datname from pg_database where not datistemplate and datname <> 'postgres'";
const TABLES = "select relname from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace";
const RANGE = 2 ** 30;

function refused(error: unknown): [] {
  if (!REFUSALS.has((error as { code?: string }).code ?? '')) throw error;
  return [];
}

async function actionsOf(query: Query): Promise<readonly string[]> {
  const actions = ['connect'];
  for (const table of (await query(TABLES)).map(({ relname }) => String(relname))) {
    const attempts = {
      read: `select 1 / count(*) from ${table}`,
      write: `insert into ${table} default values`,
      alter: `alter table ${table} add note int`,
    };
    for (const [action, text] of Object.entries(attempts)) {
      actions.push(...(await query(`begin; ${text}`).then(() => [`${action} ${table}`], refused)));
      await query('rollback');
    }
  }
  return actions;
}

export class Trial {
  readonly lab: LoginServer;
  readonly model: Model = { logins: [], databases: [], firstOwners: new Map() };
  /** The database that `staging` is a copy of. */
  stagedFrom: string | undefined;
  dumps: { readonly id: string; readonly database: Database; readonly hadOwner: boolean }[] = [];
  /** What has been run, for the message of a failure. */
  readonly history: string[] = [];
  /** The model at the time of the base backup. */
  backedUp: Model = this.model;
  readonly #issued: Login[] = [];
  readonly #numbers: Iterator<number, never>;

  constructor(lab: LoginServer, seed: number) {
    this.lab = lab;
    const numbers = sample(nat(RANGE - 1), { seed, numRuns: 10_000, unbiased: true });
    this.#numbers = numbers.values() as Iterator<number, never>;
  }

  /** At least 0, and less than 1. */
  random(): number {
    return this.#numbers.next().value / RANGE;
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[Math.floor(this.random() * items.length)];
  }

  issuePassword(name: string): string {
    const password = `password${this.#issued.length + 1}`;
    this.#issued.push({ name, password });
    return password;
  }

  /** Tries every password that was ever issued on every database. Everything in `least` must work, and nothing outside `most`. */
  async check(
    least = abilitiesIn(this.model),
    most = least,
    copy?: { users: Address; superuser: Address },
  ): Promise<void> {
    const { target } = this.lab.server;
    const databases = await withQuery(copy?.superuser ?? target, (query) => query(DATABASES));
    const seen: string[] = [];
    const visit = async (database: string): Promise<void> => {
      for (const login of this.#issued) {
        const address = { ...(copy?.users ?? target), user: login.name, password: login.password, database };
        const actions = await withQuery(address, actionsOf).catch(refused);
        seen.push(...actions.map((action) => ability(login, database, action)));
      }
    };
    await Promise.all(databases.map(({ datname }) => visit(String(datname))));
    const excess = seen.filter((it) => !most.includes(it));
    const lacking = least.filter((it) => !seen.includes(it));
    expect({ excess, lacking }).toEqual({ excess: [], lacking: [] });
  }
}
