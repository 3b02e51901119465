// Frees the names of the dropped roles that a load needed. A later user with such a name must get nothing of the earlier one's.
import { identifier } from '../../core/model/sql-quote.ts';
import { withSuffix } from '../admin/roles/steps.ts';
import type { Query } from '../feature.ts';
import { ifAny } from '../import/lists.ts';
import { selectRows } from '../query.ts';
import { comment, WITHOUT_LOGIN, WITHOUT_RIGHTS } from './roles.ts';

/** The new name of each role, or null if it was dropped again. */
export type Released = ReadonlyMap<string, string | null>;

interface Returned {
  readonly oid: string;
  readonly name: string;
  readonly wasLogin: boolean;
  readonly isUsed: boolean;
}

/** A role is also in use if it passes another one's privileges on to a member. */
const RETURNED = `SELECT r.oid::text, rolname AS name, mark = $1 AS "wasLogin",
    (EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid)
      OR r.oid IN (SELECT member FROM pg_auth_members INTERSECT SELECT roleid FROM pg_auth_members)) AS "isUsed"
  FROM pg_roles r, shobj_description(r.oid, 'pg_authid') mark
  WHERE NOT rolcanlogin AND (mark = $1 OR mark = $2 AND rolname = ANY ($3::name[]))`;

/** Drops the roles that nothing refers to, and renames the other former logins. Includes the logins of an interrupted restore. */
export async function releaseNames(query: Query, created: readonly string[]): Promise<Released> {
  const roles = await selectRows<Returned>(query, RETURNED, [WITHOUT_LOGIN, WITHOUT_RIGHTS, created]);
  const released = new Map<string, string | null>();
  for (const role of roles.filter(({ wasLogin, isUsed }) => wasLogin || !isUsed)) {
    const from = identifier(role.name);
    const to = role.isUsed ? withSuffix(role.name, `_dropped_${role.oid}`) : null;
    await query(
      to === null
        ? `DROP ROLE ${from}`
        : `ALTER ROLE ${from} RENAME TO ${identifier(to)}; ${comment(to, WITHOUT_RIGHTS)}`,
    );
    released.set(role.name, to);
  }
  return released;
}

/** The created roles that are left, under their final names. */
export function releaseOutcome(
  created: readonly string[],
  released: Released,
): { readonly names: readonly string[]; readonly notes: readonly string[] } {
  const renamed = created.flatMap((name) => released.get(name) ?? []);
  return {
    names: [...created.filter((name) => !released.has(name)), ...renamed],
    notes: ifAny(renamed, (names) => `these roles hold what dropped logins had in the restored data: ${names}`),
  };
}
