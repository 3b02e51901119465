// Takes back what an interrupted restore with --owner did to the roles. It may have renamed the groups of a dropped database to free
// their names. Left like that, they would give none of that database's users access to a later restore.
import { identifier } from '../../core/model/sql-quote.ts';
import { renameRole } from '../admin/roles/former-users.ts';
import { groupName, groupOf } from '../admin/roles/groups.ts';
import type { Query } from '../feature.ts';
import { unlessRolesChanged } from '../import/staging/staging.ts';
import { selectRows } from '../query.ts';

interface ChangedRole {
  readonly name: string;
  readonly comment: string | null;
  /** Otherwise, it was renamed. */
  readonly isNew: boolean;
  readonly hasUsers: boolean;
}

/**
 * One transaction renames the former groups, creates the new ones, and gives the loading user $1 its membership, so their rows have
 * the same xmin. Unlike a note in a comment, no user can forge that, and it is also there after a restore by Kornak 0.10.
 */
const CHANGED_ROLES = `SELECT rolname AS name, description AS comment, d.xmin = r.xmin AS "isNew",
    EXISTS (SELECT FROM pg_auth_members WHERE roleid = r.oid AND member <> to_regrole($1)) AS "hasUsers"
  FROM pg_authid r JOIN pg_shdescription d ON (classoid, objoid) = (r.tableoid, r.oid)
  WHERE EXISTS (SELECT FROM pg_auth_members m WHERE member = to_regrole($1) AND m.xmin = r.xmin)`;

/**
 * Drops a loading user that no database needs, with the groups that it came with, and gives the former groups their names back.
 * If the new groups have come into use, all groups stay as they are.
 */
export async function dropLoader(query: Query, loader: string): Promise<void> {
  const groups = (await selectRows<ChangedRole>(query, CHANGED_ROLES, [loader])).flatMap((role) => {
    const group = groupOf(role);
    return group === undefined ? [] : { ...role, ...group };
  });
  const created = groups.filter(({ isNew }) => isNew);
  const database = created[0]?.database;
  const undo =
    database === undefined || created.some(({ hasUsers }) => hasUsers)
      ? []
      : [
          ...created.map(({ name }) => `DROP ROLE ${identifier(name)}`),
          ...groups.flatMap(({ name, access, isNew }) => (isNew ? [] : renameRole(name, groupName(database, access)))),
        ];
  // One transaction, because only the loading user leads to the groups.
  await query(
    [[`DROP ROLE ${loader}`], undo]
      .flatMap((it) => (it.length === 0 ? [] : unlessRolesChanged(it.join('; '))))
      .join('; '),
  );
}
