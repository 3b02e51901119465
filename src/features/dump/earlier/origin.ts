// Makes one database of the temporary copy ready to have tables taken from it.
import { literal } from '../../../core/model/sql-quote.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import type { SqlPlace } from '../../../postgres/access/sql/sql-connection.ts';
import { Refusal } from '../../../system/refusal.ts';
import { asSuperuser, clientOf, runPipeline } from '../../import/target.ts';
import { type Target, targetText } from '../../restore/request.ts';
import { monetaryOf } from '../as-dumped.ts';
import { openDump } from '../load.ts';
import { SESSION } from '../replace-role.ts';
import { type Origin, type Transfer, withDefinitions } from '../table/transfer.ts';

export interface CopyAccess extends Omit<Transfer, 'dump'> {
  /** The superuser's login to the database in the copy. */
  readonly place: SqlPlace;
  /** The copy's roles as a script, without their passwords. */
  readonly roles: string;
}

/** `server` is the superuser's login to the copy. Throws Refusal if that lacks the database. */
export async function accessCopy(
  live: Omit<Transfer, 'dump' | 'origin'>,
  server: SqlPlace,
  recoveryTarget: Target,
): Promise<CopyAccess> {
  const { target, database } = live;
  const copy = { place: server, deadline: target.deadline };
  const usable = 'SELECT FROM pg_database WHERE datname = $1 AND datconnlimit <> -2';
  if ((await asSuperuser(copy, (query) => query(usable, [database]))).length === 0)
    throw new Refusal(
      DUMP_ERRORS.noTableAtTarget({ target: targetText(recoveryTarget), what: `database "${database}"` }),
    );
  const place = { ...server, database };
  const sql: Origin['sql'] = (work) =>
    asSuperuser(
      copy,
      (query) => query(`${SESSION}; SET quote_all_identifiers = off`).then(() => work(query)),
      database,
    );
  await sql(async (query) => {
    // They had not committed at the target, and would keep their locks.
    for (const { gid } of await query('SELECT gid FROM pg_prepared_xacts WHERE database = current_database()'))
      await query(`ROLLBACK PREPARED ${literal(String(gid))}`);
    await query("UPDATE pg_event_trigger SET evtenabled = 'D'");
  });
  const client = clientOf(place);
  const words = [target.program('pg_dumpall'), '--roles-only', '--no-role-passwords', '--encoding=UTF8'];
  const roles = await runPipeline(target, 'pg_dumpall', { words, client });
  return { ...live, place, roles, origin: { sql, client } };
}

/** Reads all definitions of the database, as they are now. Both servers then write amounts of money in the same locale. */
export async function openDefinitions(access: CopyAccess): Promise<Transfer> {
  const { target, origin, place, roles } = access;
  const dump = await withDefinitions(access, [], (path) =>
    openDump(target, { format: 'custom', path, stored: { roles } }),
  );
  return { ...access, dump, origin: { ...origin, client: clientOf(place, monetaryOf(dump)) } };
}
