// Creates and repairs the roles of the probe and of PgBouncer, on the primary. It writes only what is missing or wrong.
import { dirname, join } from 'node:path';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { Refusal } from '../../system/refusal.ts';
import { readIfPresent } from '../../system/write-file.ts';
import type { RunSql } from '../admin/roles/catalog.ts';
import { runSteps } from '../admin/roles/change.ts';
import { isVerifierOf, scramVerifier } from '../../postgres/access/sql/password-verifier.ts';
import { passwordClause } from '../admin/roles/steps.ts';
import type { LocalMember } from '../feature.ts';
import {
  AUTH_FUNCTION_SQL,
  AUTH_USER,
  CAN_LOOK_UP,
  DATABASES_SQL,
  HAS_POOLER_SQL,
  isAdministeredSql,
  isAdmittedSql,
} from '../routing/pgbouncer/auth-sql.ts';
import { passwordInAuthFile } from '../routing/pgbouncer/config.ts';
import { unsafeLookups } from '../routing/pgbouncer/old-lookup/unsafe.ts';
import { IS_COMPLETE_SQL, PASSWORD_SQL, SCHEMA_SQL } from './schema.ts';

type Server = Pick<LocalMember, 'sql'>;
type Row = Record<string, unknown>;

const SQL_MS = 10_000;
/** Before PostgreSQL 15, CREATE DATABASE waits for two checkpoints. */
const CREATE_DATABASE_MS = 600_000;

/** It works on a replica too. Throws Refusal. */
export async function readPassword(server: Server): Promise<Redacted<string>> {
  const row = await firstRow(server, PASSWORD_SQL, PROBE_NAME).catch((error: unknown) => {
    throw new Refusal(PROBE_ERRORS.notReady({ detail: reasonOf(error) }));
  });
  if (row === undefined) throw new Refusal(PROBE_ERRORS.notReady({ detail: 'its password has been deleted' }));
  return new Redacted(String(row['password']));
}

/** Returns what it changed. Throws Refusal. */
export function repairProbe(server: Server): Promise<readonly string[]> {
  return repairing(PROBE_NAME, async () => {
    const changes = [...(await createOwnDatabase(server)), ...(await provideRole(server, PROBE_NAME))];
    const isComplete = (await firstRow(server, IS_COMPLETE_SQL, PROBE_NAME))?.['complete'] === true;
    if (!isComplete || (await firstRow(server, PASSWORD_SQL, PROBE_NAME)) === undefined) {
      await change(server, SCHEMA_SQL, PROBE_NAME);
      changes.push(`set up the tables and privileges in database ${PROBE_NAME}`);
    }
    changes.push(...(await allowLogin(server, PROBE_NAME, (await readPassword(server)).reveal())));
    return [...changes, ...((await hasPooler(server)) ? await createLookups(server, [PROBE_NAME]) : [])];
  });
}

/** Without PgBouncer's password, it only replaces unsafe lookup functions. Returns what it changed. Throws Refusal. */
export function repairPooler(
  member: Pick<LocalMember, 'sql' | 'configPaths'>,
  authFile: string | undefined,
): Promise<readonly string[]> {
  return repairing(AUTH_USER, async () => {
    const [beside] = member.configPaths.map((path) => join(dirname(path), 'secrets/pgbouncer-users.txt'));
    const file = authFile ?? beside;
    const password = file && passwordInAuthFile((await readIfPresent(file)) ?? '');
    if (password === undefined && authFile === undefined) return secureLookups(member, await hasPooler(member));
    if (password === undefined || /^(SCRAM-SHA-256\$|md5[0-9a-f]{32}$)/.test(password))
      throw new Error(`${file} does not have its password in clear text`);
    const databases = await member.sql({ timeoutMs: SQL_MS }, (query) => query(DATABASES_SQL));
    const names = databases.map(({ datname }) => String(datname));
    return [
      ...(await provideRole(member, AUTH_USER)),
      ...(await allowLogin(member, AUTH_USER, password)),
      ...(await secureLookups(member, true)),
      ...(await createLookups(member, names)),
    ];
  });
}

function repairing(role: string, work: () => Promise<readonly string[]>): Promise<readonly string[]> {
  return work().catch((error: unknown) => {
    throw new Refusal(PROBE_ERRORS.repairFailed({ role, detail: reasonOf(error) }));
  });
}

/** Returns what it changed. */
export async function createOwnDatabase(server: Server): Promise<readonly string[]> {
  const owner = await firstRow(
    server,
    `SELECT rolsuper FROM pg_database JOIN pg_roles r ON r.oid = datdba WHERE datname = '${PROBE_NAME}'`,
  );
  if (owner?.['rolsuper'] === false) throw new Error('a database of that name belongs to a user; rename it');
  if (owner !== undefined) return [];
  const create = `CREATE DATABASE ${PROBE_NAME} TEMPLATE template0`;
  await withLocalCommits(server)({ timeoutMs: CREATE_DATABASE_MS }, (query) => query(create));
  await change(server, `REVOKE ALL ON DATABASE ${PROBE_NAME} FROM PUBLIC`);
  return [`created database ${PROBE_NAME}`];
}

async function hasPooler(server: Server): Promise<boolean> {
  return (await firstRow(server, HAS_POOLER_SQL)) !== undefined;
}

/** Creates the role. If somebody else has done so, it shuts that user out before the role gets any rights. */
async function provideRole(server: Server, name: string): Promise<readonly string[]> {
  if ((await readRole(server, name)) === undefined) {
    await change(server, `CREATE ROLE ${name}`);
    return [`created role ${name}`];
  }
  const role = await firstRow(
    server,
    `SELECT ${isAdmittedSql(name)} AS admitted, ${isAdministeredSql(name)} AS administered`,
  );
  if (role?.['admitted'] === true) return [];
  if (role?.['administered'] === true)
    throw new Error('a role of that name is administered by a user; drop or rename it');
  await change(server, `ALTER ROLE ${name} NOLOGIN`);
  await change(server, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${name}'`);
  return [];
}

async function allowLogin(server: Server, name: string, password: string): Promise<readonly string[]> {
  const role = await readRole(server, name);
  const clauses = [
    ...(role?.['may_log_in'] === true ? [] : ["LOGIN CONNECTION LIMIT -1 VALID UNTIL 'infinity'"]),
    ...(isVerifierOf(String(role?.['rolpassword']), password) ? [] : [passwordClause(scramVerifier(password))]),
  ];
  if (clauses.length === 0) return [];
  await change(server, `ALTER ROLE ${name} ${clauses.join(' ')}`);
  return [`reset the login of role ${name}`];
}

async function createLookups(server: Server, databases: readonly string[]): Promise<readonly string[]> {
  const changes: string[] = [];
  for (const database of databases) {
    if ((await firstRow(server, `SELECT ${CAN_LOOK_UP} AS works`, database))?.['works'] === true) continue;
    await change(server, AUTH_FUNCTION_SQL, database);
    changes.push(`let PgBouncer look up passwords in database ${database}`);
  }
  return changes;
}

/** The owner of one database can make its repair fail, which must not leave the others exposed. */
async function secureLookups(server: Server, isPooled: boolean): Promise<readonly string[]> {
  const changes: string[] = [];
  const failures: string[] = [];
  for await (const database of unsafeLookups(server, { timeoutMs: SQL_MS })) {
    if (!isPooled)
      throw new Error(
        `database ${database} has a function ${AUTH_USER}.lookup, but the cluster is not set up for PgBouncer; drop the function`,
      );
    await change(server, AUTH_FUNCTION_SQL, database).then(
      () => changes.push(`restricted the lookup of passwords in database ${database} to PgBouncer`),
      (error: unknown) => failures.push(`in database ${database}: ${reasonOf(error)}`),
    );
  }
  if (failures.length > 0) throw new Error(failures.join('; '));
  return changes;
}

function readRole(server: Server, name: string): Promise<Row | undefined> {
  return firstRow(
    server,
    `SELECT rolpassword, rolcanlogin AND rolconnlimit <> 0 AND coalesce(rolvaliduntil > now(), true) AS may_log_in
    FROM pg_authid WHERE rolname = '${name}'`,
  );
}

async function firstRow(server: Server, text: string, database?: string): Promise<Row | undefined> {
  return (await server.sql({ timeoutMs: SQL_MS, ...(database && { database }) }, (query) => query(text)))[0];
}

function change(server: Server, statement: string, database?: string): Promise<void> {
  return runSteps(withLocalCommits(server), [{ statements: [statement], ...(database && { database }) }]);
}

/** A repair must not hang while the cluster has no synchronous standby, as after a restore. */
function withLocalCommits(server: Server): RunSql {
  return (options, work) =>
    server.sql(options, async (query) => {
      await query('SET synchronous_commit = local; SET role = none');
      return work(query);
    });
}
