// What a restore in place does to roles. The users of the cluster file keep their passwords, because applications and setup's
// files do not go back in time. The other differences are reported.
import { z } from 'zod';
import { readEndpoints } from '../../../client/connect/endpoints.ts';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { namesText } from '../../../core/basics/first-few.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import type { Instance } from '../../copies/instance.ts';
import type { LocalMember } from '../../feature.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { UNOBSERVED } from '../copy/roles.ts';
import { remotePrimary } from '../primary-sql.ts';
import type { Passwords } from '../records.ts';

const SQL_MS = 10_000;
const NAMES_MAX = 50;
const CHECK_LOGINS = 'Dropped logins may be back; check "kornakctl user list".';
const FROM_REPLICA = `Warning: the roles were compared with those of a replica, which may lag. ${CHECK_LOGINS}`;

type Row = Readonly<Record<string, unknown>>;

const ROLE = z.object({ name: z.string(), verifier: z.string().nullable(), canLogIn: z.boolean() });
type Role = z.output<typeof ROLE>;

const ROLES = `SELECT json_agg(json_build_object('name', rolname, 'verifier', rolpassword, 'canLogIn', rolcanlogin)
  ORDER BY rolname)::text AS roles, pg_last_wal_replay_lsn()::text AS lsn, pg_is_in_recovery() AS replica
  FROM pg_authid WHERE rolname !~ '^pg_'`;
/** A replica that has not reached the target may have older passwords than the restored data. */
const ROLES_AFTER = `${ROLES} HAVING NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= $1::pg_lsn`;

/** Compares the cluster with a copy that is held at its target. A cluster that cannot be asked does not prevent its restore. */
export async function readPasswords(copy: CopyServer, view: ClusterView, endpointsFile?: string): Promise<Passwords> {
  const { local } = copy;
  const { superuser, replication, rewind } = local.member.config().postgresql;
  // Other steps of the restore set these.
  const own = new Set([superuser.username, replication.username, rewind?.username, AUTH_USER, PROBE_NAME]);
  const rolesIn = (json: unknown): readonly Role[] =>
    ROLE.array()
      .parse(JSON.parse(String(json)))
      .filter(({ name }) => !own.has(name));
  try {
    const { users = [] } = (await readEndpoints(local.context.scope, endpointsFile)) ?? {};
    const restored = await copy.sql(ROLES);
    const current = await currentRoles(local, view, restored['lsn']);
    const managed = new Set(users.map(({ name }) => name));
    const passwords = compareRoles(rolesIn(current['roles']), rolesIn(restored['roles']), managed);
    return current['replica'] === true ? { ...passwords, notes: [...passwords.notes, FROM_REPLICA] } : passwords;
  } catch (error) {
    local.signal.throwIfAborted();
    return {
      notes: [`Warning: the passwords from before the restore could not be read: ${reasonOf(error)}. ${CHECK_LOGINS}`],
    };
  }
}

/** Asks the primary, or else this member, which may lag or be stopped. */
async function currentRoles(local: Instance, view: ClusterView, targetLsn: unknown): Promise<Row> {
  const { context, member, signal } = local;
  const ask = async (server: Pick<LocalMember, 'sql'>): Promise<Row> => {
    const [row] = await server.sql({ timeoutMs: SQL_MS, signal }, (query) => query(ROLES_AFTER, [targetLsn]));
    if (row === undefined) throw new Error('no server that is ahead of the target answered');
    return row;
  };
  const primary = remotePrimary(local, view);
  if (primary === undefined) return ask(member);
  return ask(primary).catch((error: unknown) => {
    context.log.log('WARNING', `could not read the roles on the primary; trying this member: ${reasonOf(error)}`);
    return ask(member);
  });
}

function compareRoles(current: readonly Role[], restored: readonly Role[], managed: ReadonlySet<string>): Passwords {
  const now = new Map(current.map((role) => [role.name, role]));
  const existing = new Set(restored.map(({ name }) => name));
  const users = current.filter(({ name }) => managed.has(name));
  const kept = users.filter(({ name }) => existing.has(name));
  const missing = users.filter(({ name }) => !existing.has(name));
  const reverted = restored.filter(
    ({ name, verifier }) => !managed.has(name) && now.has(name) && now.get(name)?.verifier !== verifier,
  );
  const returned = restored.filter(({ name }) => !now.has(name));
  const unlocked = restored.filter(({ name, canLogIn }) => canLogIn && now.get(name)?.canLogIn === false);
  return {
    kept: kept.map(({ name, verifier }) => ({ name, verifier })),
    notes: [
      ...note('These users of the cluster file keep their current passwords', kept),
      ...note(
        'Warning: these users of the cluster file do not exist in this data',
        missing,
        'Run "kornakctl setup apply cluster.yml".',
      ),
      ...note(
        'Warning: these roles have an earlier password again',
        reverted,
        'Set each with "kornakctl user password".',
      ),
      ...note('Warning: these dropped roles exist again', returned, 'Drop those that must have no access.'),
      ...note('Warning: these disabled roles can log in again', unlocked, 'Disable each with ALTER ROLE NAME NOLOGIN.'),
    ],
  };
}

function note(text: string, roles: readonly Role[], advice = ''): readonly string[] {
  if (roles.length === 0) return [];
  const names = roles.map(({ name }) => JSON.stringify(name));
  return [`${text}: ${namesText(names, NAMES_MAX)}. ${advice}`.trimEnd()];
}

/** For the promoted copy. Unlike ALTER ROLE, an update cannot be refused by an extension that checks passwords. */
export function passwordStatements(passwords: Passwords | undefined): readonly string[] {
  const updates = (passwords?.kept ?? []).map(
    ({ name, verifier }) =>
      `UPDATE pg_authid SET rolpassword = ${verifier === null ? 'NULL' : literal(verifier)} WHERE rolname = ${literal(name)}`,
  );
  return updates.length === 0 ? [] : [...UNOBSERVED, ...updates];
}
