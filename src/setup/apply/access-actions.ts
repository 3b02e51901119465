// Databases and users, planned as by `kornakctl database create` and `kornakctl user create`, and run with psql on a node.
import { readCatalog, type RunSql } from '../../features/admin/roles/catalog.ts';
import { planChange } from '../../features/admin/roles/change.ts';
import { planUser } from '../../features/admin/roles/plan-user.ts';
import { scramVerifier } from '../../postgres/sql/password-verifier.ts';
import type { SqlStep } from '../../features/admin/roles/steps.ts';
import { AUTH_FUNCTION_SQL, authRoleSql, DATABASES_SQL } from '../../features/routing/pgbouncer/auth-sql.ts';
import { identifier } from '../../postgres/bootstrap/create-roles.ts';
import { literal } from '../../postgres/sql/sql-connection.ts';
import { hostsWith, type UserSpec } from '../cluster-file/cluster-spec.ts';
import { secretLine } from '../render/secrets.ts';
import { userPasswordName } from '../credentials/complete-secrets.ts';
import { findPrimary, kornakctl, psqlOnHost } from '../observe/live-cluster.ts';
import type { RoleChange } from '../plan/role-options.ts';
import { printText } from '../remote/shell.ts';
import type { StepRunner } from './step-runner.ts';

type Rows = readonly Record<string, unknown>[];

export async function createDatabase(runner: StepRunner, name: string): Promise<void> {
  await runSteps(runner, await planChange(reader(runner), { kind: 'create-database', name }, []));
}

export async function createUser(runner: StepRunner, { name, database, access }: UserSpec): Promise<void> {
  const catalog = await readCatalog(reader(runner));
  const exists = catalog.roles.some((role) => role.name === name);
  const password = secretLine(runner.context.secrets, userPasswordName(name));
  if (!exists && password === '') await runner.fail('the user was thought to exist, so it has no password yet');
  const verifier = exists ? undefined : scramVerifier(password);
  const stated = runner.context.spec.roleOptions.find((role) => role.name === name);
  const tolerated = stated?.canCreateDb === undefined ? [] : ['CREATEDB'];
  await runSteps(runner, planUser({ name, verifier, grant: { database, access }, tolerated }, catalog));
}

export async function alterUser(runner: StepRunner, name: string, changes: readonly RoleChange[]): Promise<void> {
  await runSteps(runner, [{ statements: changes.map(({ clause }) => `ALTER ROLE ${identifier(name)} ${clause}`) }]);
  if (hostsWith('proxy', runner.context.spec.hosts).length === 0) return;
  // A pooled server connection keeps the settings that it started with.
  const { isOk, why } = await runner.try(kornakctl('pgbouncer', 'reconnect'));
  if (!isOk)
    runner.context.warn(`pooled connections of ${name} keep their old settings until they are replaced: ${why}`);
}

/** A trusted extension is given to the database's owner, who can then restore a dump that drops it or comments on it. */
export async function createExtension(runner: StepRunner, name: string, database: string): Promise<void> {
  const statements = [
    `SELECT set_config('role', pg_get_userbyid(datdba), true) FROM pg_database WHERE datname = current_database() AND (
      SELECT bool_and(trusted AND requires IS NULL) FROM pg_available_extension_versions JOIN pg_available_extensions USING (name)
      WHERE name = ${literal(name)} AND version = default_version)`,
    "SET LOCAL statement_timeout = '100s'",
    'SET LOCAL search_path = public',
    `CREATE EXTENSION IF NOT EXISTS ${identifier(name)} CASCADE`,
  ];
  await runSteps(runner, [{ database, statements }]);
}

/** The next plan looks for the function in the database postgres, so that one gets it last. */
export async function grantPoolerAccess(runner: StepRunner): Promise<void> {
  const names = (await select(runner, DATABASES_SQL)).map(({ datname }) => String(datname));
  const databases = [...names.filter((name) => name !== 'postgres'), 'postgres'];
  await runSteps(runner, [
    { statements: [authRoleSql(secretLine(runner.context.secrets, 'pgbouncer.password'))] },
    ...databases.map((database) => ({ database, statements: [AUTH_FUNCTION_SQL] })),
  ]);
}

/** For queries only: each one gets its own connection. */
function reader(runner: StepRunner): RunSql {
  return ({ database }, work) => work((query) => select(runner, query, database));
}

async function select(runner: StepRunner, query: string, database?: string): Promise<Rows> {
  const statements = [`SELECT coalesce(json_agg(result), '[]') FROM (${query}) result`];
  return JSON.parse(await runSteps(runner, [{ statements, ...(database !== undefined && { database }) }])) as Rows;
}

function runSteps(runner: StepRunner, steps: readonly SqlStep[]): Promise<string> {
  const { nodes, fixed } = runner.context;
  const commands = steps.map(({ database, statements, isAlone }) => {
    const psql = `${psqlOnHost('"$primary"', fixed, database)} ${isAlone ? '' : '--single-transaction '}--file=-`;
    return `${printText(statements.map((text) => `${text};\n`).join(''))} | ${psql}`;
  });
  return runner.change([findPrimary(nodes, fixed), ...commands].join('\n'));
}
