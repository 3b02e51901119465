// Finds, on the primary, logins that have too many rights, and pooled ones that have too few.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { readMemberships } from '../../admin/roles/catalog.ts';
import { superuserPairs } from '../../admin/roles/second-owner.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import type { LoginFacts } from '../../health/facts/logins.ts';
import { selectRows } from '../../query.ts';
import { askPoolClients, runningPools, type WaitingPool } from '../../routing/pgbouncer/clients.ts';

const SQL_MS = 1_500;

const WITHOUT_CONNECT = `
  select distinct w.user, w.database from json_to_recordset($1) w("user" text, database text)
  join pg_roles r on rolname = w.user join pg_database d on datname = w.database
  where not has_database_privilege(r.oid, d.oid, 'CONNECT') order by 1, 2`;

/** A part that fails is left out. A PostgreSQL that does not answer has findings of its own. */
export async function inspectLogins(
  context: FeatureContext<'monitor'>,
  member: LocalMember,
): Promise<LoginFacts | undefined> {
  if (member.status()?.isPrimary !== true) return undefined;
  const unknown = (error: unknown): undefined => {
    context.log.log('DEBUG', `could not check the rights of logins: ${reasonOf(error)}`);
    return undefined;
  };
  const [pairs, refused] = await Promise.all([
    readMemberships((options, work) => member.sql(options, work), SQL_MS).then(superuserPairs, unknown),
    withoutConnect(context, member).catch(unknown),
  ]);
  return { superuser_pairs: pairs, without_connect: refused };
}

/** The question goes through etcd, so it is asked only while clients wait. */
async function withoutConnect(
  context: FeatureContext<'monitor'>,
  member: LocalMember,
): Promise<LoginFacts['without_connect']> {
  if (!runningPools(context).some(({ waiting = 0 }) => waiting > 0)) return [];
  const { waiting } = await askPoolClients(context, []);
  return member.sql({ timeoutMs: SQL_MS }, (query) =>
    selectRows<WaitingPool>(query, WITHOUT_CONNECT, [JSON.stringify(waiting)]),
  );
}
