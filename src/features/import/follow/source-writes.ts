// Stops the writes at the source with the rights of the database's owner, and finds those that happen nevertheless.
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { atMost, pause, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRow, selectRows } from '../../query.ts';
import { ifAny } from '../lists.ts';
import { LOCK_CLASS } from '../record.ts';
import { PROVIDER_ROLE } from '../source/providers.ts';
import type { Primary } from '../target.ts';

const SETTING = 'default_transaction_read_only';
const EXIT_MS = 10_000;
/** A session that is logging in has read its settings shortly before it appears in pg_stat_activity. */
const LOGIN_MS = 100;

/** If the source is a Kornak cluster, its agent also visits the database, but only reads. */
const SESSIONS = `
  select pid, usename as user, current_setting('is_superuser')::bool
    or (not rolsuper and (pg_has_role(usesysid, 'usage') or pg_has_role('pg_signal_backend', 'usage'))) as "canEnd"
  from pg_stat_activity join pg_roles r on r.oid = usesysid
  where datname = current_database() and pid <> pg_backend_pid() and (usename, application_name) <> (session_user, 'Kornak import')
    and not (rolsuper and application_name like 'Kornak %')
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

/** In pgoutput's protocol, the first byte is the message's type. A table's OID follows it, in a TRUNCATE after five more bytes. */
const CHANGES = `
  with messages as (select lsn, xid::text, chr(get_byte(data, 0)) as type, substr(data, 1, 10) as head
    from pg_logical_slot_peek_binary_changes($1::text::name, null, 1000000, 'proto_version', '1', 'publication_names', $1::text))
  select ('x' || encode(substr(head, case type when 'T' then 7 else 2 end, 4), 'hex'))::bit(32)::bigint::oid::regclass::text as name, count(*)
  from messages where type in ('I', 'U', 'D', 'T') and xid in (select xid from messages where type = 'C' and lsn > $2::pg_lsn)
  group by 1 order by 1`;

interface SourceSession {
  readonly pid: number;
  readonly user: string;
  readonly canEnd: boolean;
}

/** Keeps a former primary's command from making the source writable again under this one. The lock lasts as long as the session. */
export async function lockSource(source: Query): Promise<void> {
  await source(`SET LOCAL lock_timeout = '90s'; select pg_advisory_lock(${LOCK_CLASS}, 0)`);
}

export function readOnlyStatements(source: Query): Promise<{ readonly stop: string; readonly undo: string }> {
  return selectRow(source, STATEMENTS);
}

/** Whether the database has the default that a finish sets. */
export async function isReadOnly(source: Query): Promise<boolean> {
  const select = `select from pg_db_role_setting join pg_database d on d.oid = setdatabase
    where datname = current_database() and setrole = 0 and '${SETTING}=on' = any(setconfig)`;
  return (await source(select)).length > 0;
}

/** Throws Refusal if something is known to write despite the setting. The provider's own roles are taken not to. */
export async function assertWritesCanStop(source: Query): Promise<void> {
  const { prepared, subscriptions, exempt } = await selectRow<
    Record<'prepared' | 'subscriptions' | 'exempt', string[]>
  >(source, OTHER_WRITERS);
  const users = (await selectRows<SourceSession>(source, SESSIONS)).flatMap(({ user, canEnd }) => (canEnd ? [] : user));
  const own = (names: readonly string[]): readonly string[] =>
    [...new Set(names)].filter((name) => !PROVIDER_ROLE.test(name));
  const reasons = [
    ...ifAny(own(users), (names) => `the user may not end the sessions of ${names}`),
    ...ifAny(own(exempt), (names) => `ALTER ROLE has turned ${SETTING} off for ${names}`),
    ...ifAny(prepared, (names) => `it has prepared transactions: ${names}`),
    ...ifAny(subscriptions, (names) => `it has enabled subscriptions: ${names}`),
  ];
  if (reasons.length > 0) throw new Refusal(IMPORT_ERRORS.stillWriting({ reason: reasons.join('; ') }));
}

/** Changes the database's default, and ends the sessions that began with the earlier one. */
export async function changeDefault({ deadline }: Primary, source: Query, statement: string): Promise<void> {
  await source(statement);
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

/** Describes the changes to published tables that committed after `lsn`, up to about a million. The slot keeps them. */
export async function changesAfter(source: Query, slot: string, lsn: string): Promise<readonly string[]> {
  // Decoding sees only flushed WAL, and this commit flushes that of asynchronous ones.
  await source(`update ${slot}.marker set serial = serial + 1`);
  const tables = await selectRows<{ name: string; count: number }>(source, CHANGES, [slot, lsn]);
  return tables.filter(({ name }) => name !== `${slot}.marker`).map(({ name, count }) => `${name} (changes: ${count})`);
}
