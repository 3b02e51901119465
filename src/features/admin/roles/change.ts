// Plans and runs one change to users or databases, as the superuser of the local server.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { Refusal } from '../../../system/refusal.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import type { UserInfo } from '../status.ts';
import { type Catalog, readCatalog, readContents, roleNamed, type RunSql, SQL_TIMEOUT_MS } from './catalog.ts';
import { groupName, groupOf } from './groups.ts';
import { type NameChange, nameWarnings } from './name-uses.ts';
import { ownershipOf, renameInSettings } from './ownership.ts';
import { type AccessWish, planAccess } from './plan-access.ts';
import { type DatabaseOptions, planDatabase } from './plan-database.ts';
import { planDrop } from './plan-drop.ts';
import { planOwner } from './plan-owner.ts';
import { grantsOf, otherMemberships, planPassword, planUser, type UserSpec } from './plan-user.ts';
import { saltOf } from '../../../postgres/access/sql/password-verifier.ts';
import { readRestrictions } from './restrictions.ts';
import { type SqlStep, withWarnings } from './steps.ts';

export type AccessChange =
  | ({ readonly kind: 'create-database'; readonly name: string } & DatabaseOptions)
  | ({ readonly kind: 'set-access' } & AccessWish)
  | ({ readonly kind: 'create-user' } & UserSpec)
  | { readonly kind: 'set-password'; readonly name: string; readonly verifier: string }
  | { readonly kind: 'set-owner'; readonly name: string; readonly database: string }
  | { readonly kind: 'drop-user'; readonly name: string };

/** Keeps verifiers out of the server's log and out of pg_stat_statements. */
export const QUIET = [
  `SET log_statement = 'none'`,
  `SET log_min_error_statement = 'panic'`,
  'SET log_min_duration_statement = -1',
  'SET log_transaction_sample_rate = 0',
  `SELECT set_config(name, '-1', false) FROM pg_settings WHERE name = 'log_min_duration_sample'`,
  'SET pg_stat_statements.track_utility = off',
  'SET track_activities = off',
];

/** Every role except the three roles of each database. */
export async function listUsers(sql: RunSql): Promise<readonly UserInfo[]> {
  const restrictions = await readRestrictions(sql);
  return usersOf(await readCatalog(sql)).map((user) => ({ ...user, ...restrictions.get(user.name) }));
}

export function usersOf(catalog: Catalog): readonly UserInfo[] {
  return catalog.roles
    .filter((role) => groupOf(role) === undefined)
    .map((role) => {
      const salt = saltOf(role.verifier ?? undefined);
      return {
        name: role.name,
        attributes: role.attributes,
        grants: grantsOf(role, catalog).filter(({ database }) => !/^template[01]$/.test(database)),
        memberOf: otherMemberships(role, catalog),
        password: role.verifier === null ? 'none' : salt === undefined ? 'md5' : 'scram',
        salt,
      };
    });
}

/** Empty if the change has been made already. `agentRoles` are the roles that the agent logs in as. */
export async function planChange(
  sql: RunSql,
  change: AccessChange,
  agentRoles: readonly string[],
): Promise<readonly SqlStep[]> {
  const catalog = await readCatalog(sql);
  const { name } = change;
  if (change.kind === 'create-user') return planUser(change, catalog);
  if (change.kind === 'create-database') {
    const exists = catalog.databases.some((each) => each.name === name) && name !== 'template0';
    return planDatabase(name, catalog, exists ? await readContents(sql, name) : undefined, change);
  }
  if (agentRoles.includes(name)) throw new Refusal(ADMIN_ERRORS.agentRole({ name }));
  if (name === AUTH_USER) throw new Refusal(ADMIN_ERRORS.poolerRole({ name }));
  if (change.kind === 'set-password') return planPassword(name, change.verifier, catalog);
  if (change.kind === 'set-access') return planAccess(sql, change, catalog);
  return planHandover(sql, name, change.kind === 'set-owner' ? change.database : undefined, catalog);
}

/** The user takes the `database` over. Without one, the user is dropped. */
async function planHandover(
  sql: RunSql,
  name: string,
  database: string | undefined,
  catalog: Catalog,
): Promise<readonly SqlStep[]> {
  const steps = database === undefined ? await planDrop(sql, name, catalog) : planOwner(database, name, catalog);
  return steps.length === 0
    ? []
    : withWarnings(steps, await nameWarnings(sql, nameChange(name, database, steps, catalog)));
}

/** The user takes the database `gained` over from its group. Without one, it is dropped, and the groups take over. */
function nameChange(name: string, gained: string | undefined, steps: readonly SqlStep[], catalog: Catalog): NameChange {
  const former = gained === undefined ? name : groupName(gained, 'owner');
  const handovers = (roleNamed(catalog, former)?.neededIn ?? []).map((database) => ({
    database,
    heir: gained === undefined ? groupName(database, 'owner') : name,
    logins: ownershipOf(database, catalog)?.members.map((each) => each.name) ?? [],
  }));
  const statements = new Set(steps.flatMap((step) => step.statements));
  return { former, handovers, isRenamed: handovers.some(({ heir }) => statements.has(renameInSettings(former, heir))) };
}

/** Rejects with `SqlFailure`, or with the step's own `failure`. After an interruption, a new plan contains the steps that are left. */
export async function runSteps(sql: RunSql, steps: readonly SqlStep[]): Promise<void> {
  for (const step of steps) {
    try {
      await runStep(sql, step);
    } catch (error) {
      // Without an error code from the server, the step may still complete.
      const hasFailed = error instanceof SqlFailure && /^[0-9A-Z]{5}$/.test(error.code ?? '');
      if (hasFailed && step.undo !== undefined) await runStep(sql, { statements: step.undo }).catch(() => undefined);
      throw step.failure === undefined ? error : new Refusal(step.failure(reasonOf(error)));
    }
  }
}

function runStep(sql: RunSql, { database, statements, isAlone }: SqlStep): Promise<void> {
  return sql({ timeoutMs: SQL_TIMEOUT_MS, ...(database !== undefined && { database }) }, async (query) => {
    for (const text of QUIET) await query(text);
    for (const text of isAlone ? statements : ['BEGIN', ...statements, 'COMMIT']) await query(text);
  });
}
