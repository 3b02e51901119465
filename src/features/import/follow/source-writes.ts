// Stops the writes at the source with the rights of the database's owner, and allows them again.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { atMost, pause, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRow, selectRows } from '../../query.ts';
import { ifAny } from '../lists.ts';
import { type ImportRecord, LOCK_CLASS } from '../record.ts';
import { IS_LAUNCHER, PROVIDER_ROLE } from '../source/providers.ts';
import type { Primary } from '../target.ts';
import { planLockout } from './logins.ts';

type WayBack = Pick<ImportRecord, 'undoReadOnly' | 'undoSteps'>;

const SETTING = 'default_transaction_read_only';
const UNDEFINED_OBJECT = '42704';
const EXIT_MS = 10_000;
/** A session that is logging in has read its settings shortly before it appears in pg_stat_activity. */
const LOGIN_MS = 100;

/** If the source is a Kornak cluster, its agent also visits the database, but only reads. */
const SESSIONS = `
  select pid, usename as user, application_name as application, rolsuper as "isSuperuser", current_setting('is_superuser')::bool
    or (not rolsuper and (pg_has_role(usesysid, 'usage') or pg_has_role('pg_signal_backend', 'usage'))) as "canEnd"
  from pg_stat_activity join pg_roles r on r.oid = usesysid
  where datname = current_database() and pid <> pg_backend_pid() and (usename, application_name) <> (session_user, 'Kornak import')
    and not (rolsuper and application_name like 'Kornak %') and not ${IS_LAUNCHER}
    and pid not in (select active_pid from pg_replication_slots where active)`;

const OTHER_WRITERS = `
  select array(select gid from pg_prepared_xacts where database = datname) as prepared,
    array(select subname from pg_subscription where subdbid = d.oid and subenabled) as subscriptions,
    array(select pg_get_userbyid(setrole) from pg_db_role_setting, unnest(setconfig) setting
      where setrole <> 0 and setdatabase in (0, d.oid) and setting ~* '^${SETTING}=(of|f|n|0)') as exempt
  from pg_database d where datname = current_database()`;

const STATEMENTS = `
  select format('ALTER DATABASE %I SET ${SETTING} = on', datname) as stop, format('ALTER DATABASE %I ', datname) || coalesce(
    (select format('SET ${SETTING} = %L', split_part(setting, '=', 2)) from pg_db_role_setting, unnest(setconfig) setting
      where setdatabase = d.oid and setrole = 0 and setting like '${SETTING}=%'), 'RESET ${SETTING}') as undo
  from pg_database d where datname = current_database()`;

interface SourceSession {
  readonly pid: number;
  readonly user: string;
  readonly application: string;
  readonly isSuperuser: boolean;
  readonly canEnd: boolean;
}

/** Keeps a former primary's command from making the source writable again under this one. The lock lasts as long as the session. */
export async function lockSource(source: Query): Promise<void> {
  await source(`SET LOCAL lock_timeout = '90s'; select pg_advisory_lock(${LOCK_CLASS}, 0)`);
}

function stepsOf({ undoReadOnly, undoSteps }: WayBack): readonly string[] {
  if (undoReadOnly === undefined) return [];
  return undoSteps?.join('; ') === undoReadOnly ? undoSteps : [undoReadOnly];
}

/** Changes nothing. After an interrupted finish, the way back still leads to the state before that one. */
export async function planStop(source: Query, earlier: WayBack): Promise<WayBack & { readonly stop: string }> {
  const setting = await selectRow<{ stop: string; undo: string }>(source, STATEMENTS);
  const { apply, undo } = await planLockout(source);
  const undoSteps = [
    ...new Set([...(earlier.undoReadOnly === undefined ? [setting.undo] : stepsOf(earlier)), ...undo]),
  ];
  return { stop: [setting.stop, ...apply].join('; '), undoSteps, undoReadOnly: undoSteps.join('; ') };
}

export async function stopWrites(primary: Primary, source: Query, statements: string): Promise<void> {
  await source(statements);
  await endSessions(primary, source);
}

/** It can be repeated. A role that has been dropped since needs no grant. */
export async function allowWrites(primary: Primary, source: Query, wayBack: WayBack): Promise<void> {
  for (const statement of stepsOf(wayBack))
    await source(statement).catch((error: unknown) => {
      if (!(error instanceof SqlFailure && error.code === UNDEFINED_OBJECT)) throw error;
    });
  await endSessions(primary, source);
}

/** Whether the database has the default that a finish sets. */
export async function isReadOnly(source: Query): Promise<boolean> {
  const select = `select from pg_db_role_setting join pg_database d on d.oid = setdatabase
    where datname = current_database() and setrole = 0 and '${SETTING}=on' = any(setconfig)`;
  return (await source(select)).length > 0;
}

/** Describes what is known to write despite the setting. The provider's own roles are taken not to. */
export async function unstoppableWriters(source: Query): Promise<readonly string[]> {
  const { prepared, subscriptions, exempt } = await selectRow<
    Record<'prepared' | 'subscriptions' | 'exempt', string[]>
  >(source, OTHER_WRITERS);
  const staying = (await selectRows<SourceSession>(source, SESSIONS)).filter(
    ({ user, canEnd }) => !canEnd && !PROVIDER_ROLE.test(user),
  );
  const sessionsOf = (areSuperusers: boolean): readonly string[] => [
    ...new Set(
      staying
        .filter(({ isSuperuser }) => isSuperuser === areSuperusers)
        .map(({ user, application }) => (application ? `${user} (${application})` : user)),
    ),
  ];
  const roles = [...new Set(exempt)].filter((name) => !PROVIDER_ROLE.test(name));
  return [
    ...ifAny(sessionsOf(false), (names) => `the user needs pg_signal_backend to end the sessions of ${names}`),
    ...ifAny(sessionsOf(true), (names) => `only a superuser can end the sessions of ${names}`),
    ...ifAny(roles, (names) => `ALTER ROLE has turned ${SETTING} off for ${names}`),
    ...ifAny(prepared, (names) => `it has prepared transactions: ${names}`),
    ...ifAny(subscriptions, (names) => `it has enabled subscriptions: ${names}`),
  ];
}

export async function assertWritesCanStop(source: Query): Promise<void> {
  const reasons = await unstoppableWriters(source);
  if (reasons.length > 0) throw new Refusal(IMPORT_ERRORS.stillWriting({ reason: reasons.join('; ') }));
}

/** A session keeps the default and the access that it began with. */
async function endSessions({ deadline }: Primary, source: Query): Promise<void> {
  await pause(LOGIN_MS, deadline);
  const pids = (await selectRows<SourceSession>(source, SESSIONS)).flatMap(({ pid, canEnd }) => (canEnd ? pid : []));
  const end = 'select pg_terminate_backend(pid) from pg_stat_activity where pid = any($1)';
  const haveEnded = await poll(
    async () => (await source(end, [pids])).length === 0 || undefined,
    10,
    atMost(deadline, EXIT_MS),
  );
  if (haveEnded === undefined)
    throw new Refusal(IMPORT_ERRORS.stillWriting({ reason: `a session did not end within ${EXIT_MS / 1000} s` }));
}
