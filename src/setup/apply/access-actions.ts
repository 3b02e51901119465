// Databases and users, planned as by `kornakctl database create` and `kornakctl user create`.
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { readCatalog } from '../../features/admin/roles/catalog.ts';
import { planChange, runSteps } from '../../features/admin/roles/change.ts';
import type { DatabaseOptions } from '../../features/admin/roles/plan-database.ts';
import { planUser } from '../../features/admin/roles/plan-user.ts';
import { SCHEDULER_ACCESS_SQL } from '../../features/admin/roles/scheduler-access.ts';
import type { SqlStep } from '../../features/admin/roles/steps.ts';
import { AUTH_FUNCTION_SQL, authRoleSql, DATABASES_SQL } from '../../features/routing/pgbouncer/auth-sql.ts';
import { scramVerifier } from '../../postgres/access/sql/password-verifier.ts';
import { hostsWith, type UserSpec } from '../cluster-file/cluster-spec.ts';
import { userPasswordName } from '../credentials/complete-secrets.ts';
import { kornakctl, QUERY_PRIMARY } from '../observe/live-cluster.ts';
import { primarySql, type Servers, serversOf } from '../observe/node-access.ts';
import type { RoleChange } from '../plan/role-options.ts';
import { defineCall } from '../remote/call.ts';
import { secretLine } from '../render/secrets.ts';
import type { StepRunner } from './step-runner.ts';

/** Creating a large extension takes a while. */
const STEP_MS = 100_000;

export const READ_ROLES = defineCall({
  name: 'read the roles',
  run: async (servers: Servers) => readCatalog(await primarySql(servers)),
});

export const PLAN_DATABASE = defineCall({
  name: 'plan a database',
  run: async ({ name, locale, users, ...servers }: Servers & DatabaseOptions & { readonly name: string }) =>
    planChange(await primarySql(servers), { kind: 'create-database', name, locale, users }, []),
});

export const CHANGE_ACCESS = defineCall({
  name: 'change databases and users',
  changes: true,
  limitMs: 600_000,
  async run({ steps, ...servers }: Servers & { readonly steps: readonly SqlStep[] }) {
    const sql = await primarySql(servers);
    await runSteps((options, work) => sql({ ...options, timeoutMs: STEP_MS }, work), steps);
  },
});

export async function createDatabase(runner: StepRunner, name: string): Promise<void> {
  const locale = runner.context.spec.locales.find(({ database }) => database === name)?.locale;
  const users = runner.context.spec.users.filter(({ database }) => database === name);
  await changeAccess(runner, await runner.call(PLAN_DATABASE, { ...serversOf(runner.context), name, locale, users }));
}

export async function createUser(runner: StepRunner, { name, database, access }: UserSpec): Promise<void> {
  const catalog = await runner.call(READ_ROLES, serversOf(runner.context));
  const exists = catalog.roles.some((role) => role.name === name);
  const password = secretLine(runner.context.secrets, userPasswordName(name));
  if (!exists && password === '') await runner.fail('the user was thought to exist, so it has no password yet');
  const verifier = exists ? undefined : scramVerifier(password);
  const stated = runner.context.spec.roleOptions.find((role) => role.name === name);
  const tolerated = [
    ...(stated?.canCreateDb === undefined ? [] : ['CREATEDB']),
    ...(stated?.canCreateRole === undefined ? [] : ['CREATEROLE']),
  ];
  const steps = planUser({ name, verifier, grant: { database, access }, tolerated }, catalog);
  await changeAccess(runner, steps);
}

export async function alterUser(runner: StepRunner, name: string, changes: readonly RoleChange[]): Promise<void> {
  await changeAccess(runner, [{ statements: changes.map(({ clause }) => `ALTER ROLE ${identifier(name)} ${clause}`) }]);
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
    'SET LOCAL search_path = public',
    `CREATE EXTENSION IF NOT EXISTS ${identifier(name)} CASCADE`,
  ];
  await changeAccess(runner, [{ database, statements }]);
}

export function grantSchedulerAccess(runner: StepRunner, database: string): Promise<void> {
  return changeAccess(runner, [{ database, statements: [SCHEDULER_ACCESS_SQL] }]);
}

/** The next plan looks for the function in the database postgres, so that one gets it last. */
export async function grantPoolerAccess(runner: StepRunner): Promise<void> {
  const names = await runner.call(QUERY_PRIMARY, { ...serversOf(runner.context), query: DATABASES_SQL });
  const databases = [...names.filter((name) => name !== 'postgres'), 'postgres'];
  await changeAccess(runner, [
    { statements: [authRoleSql(secretLine(runner.context.secrets, 'pgbouncer.password'))] },
    ...databases.map((database) => ({ database, statements: [AUTH_FUNCTION_SQL] })),
  ]);
}

export function changeAccess(runner: StepRunner, steps: readonly SqlStep[]): Promise<void> {
  // The plan could not show these if the cluster had no primary then.
  for (const { warnings = [] } of steps) warnings.forEach((text) => runner.context.warn(text));
  return runner.call(CHANGE_ACCESS, { ...serversOf(runner.context), steps });
}
