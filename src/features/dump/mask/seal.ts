// Keeps everyone but superusers out of a copy until it is masked. A database's owner could grant itself CONNECT, or lift the
// connection limit, so a superuser owns the copy meanwhile. That also holds for what a killed restore leaves.
import { identifier } from '../../../core/model/sql-quote.ts';
import { asSuperuser, type Primary } from '../../import/target.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';

/** The loading user has the database's name, and only this process knows its password. PgBouncer's role can read no table. */
const ADMITTED = `select case grantee when 0 then 'PUBLIC' else grantee::regrole::text end as name from pg_database, aclexplode(datacl)
  where datname = $1 and privilege_type = 'CONNECT' and grantee <> datdba and pg_get_userbyid(grantee) not in (datname, '${AUTH_USER}')`;
const END_SESSIONS = `select pg_terminate_backend(pid) from pg_stat_activity join pg_roles r on r.oid = usesysid
  where datname = $1 and not rolsuper`;

/** Call it before any data is loaded. `scratch` needs no quotes. Without an `owner`, the superuser has it already. */
export async function sealCopy(primary: Primary, scratch: string, owner: string | undefined): Promise<void> {
  if (owner === undefined) return;
  await asSuperuser(primary, async (query) => {
    await query(`ALTER DATABASE ${scratch} OWNER TO CURRENT_USER;
      GRANT CREATE, TEMPORARY ON DATABASE ${scratch} TO ${identifier(owner)}`);
    for (const { name } of await query(ADMITTED, [scratch]))
      await query(`REVOKE CONNECT ON DATABASE ${scratch} FROM ${String(name)} CASCADE`);
    await query(END_SESSIONS, [scratch]);
  });
}

export async function unsealCopy(primary: Primary, scratch: string, owner: string | undefined): Promise<void> {
  if (owner !== undefined)
    await asSuperuser(primary, (query) => query(`ALTER DATABASE ${scratch} OWNER TO ${identifier(owner)}`));
}
