// What a restore in place does to roles. Applications, setup's files and leaked passwords do not go back in time, so the restored
// data gets the primary's logins. Without a primary, and for an undo, only the users of the cluster file keep their passwords.
import { readEndpoints } from '../../../client/connect/endpoints.ts';
import { PROBE_NAME } from '../../../config/features/probe.ts';
import { namesText } from '../../../core/basics/first-few.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import type { Instance } from '../../copies/instance.ts';
import type { LocalMember } from '../../feature.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { UNOBSERVED } from '../copy/roles.ts';
import { remotePrimary } from '../primary-sql.ts';
import type { Passwords } from '../records.ts';
import type { RestoreRequest } from '../request.ts';
import { canLogIn, type Role, ROLE_STATE, roleStateOf } from './role-state.ts';
import { type Difference, setPassword, type Sides, updateRole, withholdAccess } from './withheld-access.ts';

const SQL_MS = 10_000;
const PLAN_MS = 5_000;
const NAMES_MAX = 50;
const CHECK_LOGINS = 'Dropped logins may be back; check "kornakctl user list".';
const FROM_REPLICA = `Warning: the roles were compared with those of a replica, which may lag. ${CHECK_LOGINS}`;

type Row = Readonly<Record<string, unknown>>;

/** A replica that has not reached the target may have older passwords than the restored data. */
const STATE_AFTER = `${ROLE_STATE} WHERE NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= $1::pg_lsn`;
const LOGINS = `SELECT ARRAY(SELECT rolname::text FROM pg_roles WHERE rolcanlogin ORDER BY 1) AS names WHERE NOT pg_is_in_recovery()`;

/** Other steps of the restore set these. */
function ownRoles({ member }: Instance): readonly string[] {
  const { superuser, replication, rewind } = member.config().postgresql;
  return [superuser.username, replication.username, rewind?.username ?? [], AUTH_USER, PROBE_NAME].flat();
}

/** For the plan. The roles of the target are not known before the copy has reached it. */
export async function loginNotes(
  local: Instance,
  view: ClusterView,
  { revive = [] }: RestoreRequest,
  endpointsFile?: string,
): Promise<readonly string[]> {
  const primary = remotePrimary(local, view) ?? local.member;
  const [row] = await primary.sql({ timeoutMs: PLAN_MS }, (query) => query(LOGINS)).catch(() => []);
  if (!Array.isArray(row?.['names']))
    return ['The primary cannot be asked who has access now, so dropped logins and earlier passwords may work again.'];
  const own = ownRoles(local);
  const logins = row['names'].map(String).filter((name) => !own.includes(name) && !revive.includes(name));
  const endpoints = await readEndpoints(local.context.scope, endpointsFile).catch(() => undefined);
  return [
    ...note('These logins keep their current passwords, and what was revoked from them stays revoked', logins),
    'A login that was dropped or disabled since the target stays out.',
    endpoints === undefined
      ? 'This member knows no cluster file, so the restore does not undo a REVOKE of a role or of CONNECT, or a DROP ROLE, even for your application.'
      : 'The users of the cluster file get their access of the target.',
    ...(revive.length === 0
      ? ['To give a role its login, password and access of the target, add --revive ROLE.']
      : note('These roles get their login, password and access of the target', revive)),
  ];
}

/**
 * Compares the cluster with a copy that is held at its target. A cluster that cannot be asked does not prevent its restore.
 * `request` is undefined for an undo, where a role that the primary lacks may just be younger than the restored data.
 */
export async function readPasswords(
  copy: CopyServer,
  view: ClusterView,
  request: Pick<RestoreRequest, 'revive'> | undefined,
  endpointsFile?: string,
): Promise<Passwords> {
  const { local } = copy;
  const { revive = [] } = request ?? {};
  try {
    const { users = [] } = (await readEndpoints(local.context.scope, endpointsFile)) ?? {};
    const target = await copy.sql(ROLE_STATE);
    const live = await currentRoles(local, view, target['lsn']);
    const sides = {
      restored: roleStateOf(target),
      current: roleStateOf(live),
      revived: new Set([...ownRoles(local), ...revive]),
      managed: new Set(users.map(({ name }) => name)),
    };
    const unknown = revive.filter((name) => !sides.restored.roles.some((role) => role.name === name));
    const passwords = live['replica'] === true || request === undefined ? keepFileUsers(sides) : keepAll(sides);
    const notes = [
      ...passwords.notes,
      ...note('Warning: these roles did not exist at the target, so --revive has no effect on them', unknown),
      ...(live['replica'] === true ? [FROM_REPLICA] : []),
    ];
    return { ...passwords, notes };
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
    const [row] = await server.sql({ timeoutMs: SQL_MS, signal }, (query) => query(STATE_AFTER, [targetLsn]));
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

/** The names of the restored roles that pass the test, which also gets the current role of that name. */
function restoredWhere({ restored, current, revived }: Sides, test: (role: Role, now?: Role) => boolean): string[] {
  const now = new Map(current.roles.map((role) => [role.name, role]));
  return restored.roles
    .filter((role) => !revived.has(role.name) && !role.name.startsWith('pg_') && test(role, now.get(role.name)))
    .map(({ name }) => name);
}

function fileUsers({ restored, current, revived, managed }: Sides): Required<Pick<Passwords, 'kept' | 'notes'>> {
  const existing = new Set(restored.roles.map(({ name }) => name));
  const users = current.roles.filter(({ name }) => managed.has(name) && !revived.has(name));
  const kept = users.filter(({ name }) => existing.has(name));
  return {
    kept: kept.map(({ name, verifier }) => ({ name, verifier })),
    notes: [
      ...note(
        'These users of the cluster file keep their current passwords',
        kept.map(({ name }) => name),
      ),
      ...note(
        'Warning: these users of the cluster file do not exist in this data',
        users.flatMap(({ name }) => (existing.has(name) ? [] : name)),
        'Run "kornakctl setup apply cluster.yml".',
      ),
    ],
  };
}

function keepAll(sides: Sides): Passwords {
  const { managed } = sides;
  const { kept, notes } = fileUsers(sides);
  const { statements, withheld, spared, dropped } = withholdAccess(sides);
  const changed = restoredWhere(
    sides,
    (role, now) => canLogIn(role) && !managed.has(role.name) && now !== undefined && now.verifier !== role.verifier,
  );
  return {
    kept,
    statements,
    notes: [
      ...notes,
      ...note('These users keep the passwords that they got after the target', changed),
      ...note(
        'Warning: these dropped users of the cluster file can log in again, with their passwords of the target',
        restoredWhere(sides, (role, now) => canLogIn(role) && managed.has(role.name) && now === undefined),
        'Drop those that must have no access.',
      ),
      ...note('These dropped databases are back, with CONNECT as at the target', dropped),
      ...listing(
        'Warning: these memberships are back, although the primary lacked them. Each statement removes one:',
        spared,
      ),
      ...listing(
        'Warning: this access was taken away after the target, and is not restored. Each statement gives it back:',
        withheld,
      ),
    ],
  };
}

/** The list is not shortened, because nothing else records these statements. */
function listing(heading: string, differences: readonly Difference[]): readonly string[] {
  const lines = differences.map(({ role, what, undo }) => `  ${JSON.stringify(role)} ${what}: ${undo};`);
  return lines.length === 0 ? [] : [heading, ...lines];
}

function keepFileUsers(sides: Sides): Passwords {
  const { kept, notes } = fileUsers(sides);
  return {
    kept,
    notes: [
      ...notes,
      ...note(
        'Warning: these roles have an earlier password again',
        restoredWhere(sides, (role, now) => !sides.managed.has(role.name) && (now ?? role).verifier !== role.verifier),
        'Set each with "kornakctl user password".',
      ),
      ...note(
        'Warning: these dropped roles exist again',
        restoredWhere(sides, (_, now) => now === undefined),
        'Drop those that must have no access.',
      ),
      ...note(
        'Warning: these disabled roles can log in again',
        restoredWhere(sides, (role, now) => canLogIn(role) && !canLogIn(now ?? role)),
        'Disable each with ALTER ROLE NAME NOLOGIN.',
      ),
    ],
  };
}

function note(text: string, names: readonly string[], advice = ''): readonly string[] {
  if (names.length === 0) return [];
  const quoted = names.map((name) => JSON.stringify(name));
  return [`${text}: ${namesText(quoted, NAMES_MAX)}. ${advice}`.trimEnd()];
}

/** For the promoted copy. The stored statements share one transaction, so that thousands of them need only one commit. */
export function passwordStatements(passwords: Passwords | undefined): readonly string[] {
  const { kept = [], statements = [] } = passwords ?? {};
  const changes = [
    ...kept.map(({ name, verifier }) => updateRole(name, [setPassword(verifier)])),
    ...(statements.length === 0 ? [] : ['BEGIN', ...statements, 'COMMIT']),
  ];
  return changes.length === 0 ? [] : [...UNOBSERVED, ...changes];
}
