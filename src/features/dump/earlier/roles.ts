// Puts the roles of today in the place of those that had the tables at the target. A restore gives nothing back to a user who has
// been dropped, or who has handed the database over.
import { identifier } from '../../../core/model/sql-quote.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog, readCatalog, roleNamed } from '../../admin/roles/catalog.ts';
import { REFERS_HERE } from '../../admin/roles/holdings.ts';
import type { Query } from '../../feature.ts';
import { administeredAmong } from '../../import/staging/administered.ts';
import { selectRow, selectRows } from '../../query.ts';
import { LIVE_DATABASES, SYSTEM_ID } from '../access.ts';
import { replaceRole } from '../replace-role.ts';
import { membershipsIn } from '../roles.ts';
import { type LiveDatabase, successionOf } from '../succession.ts';
import type { Transfer } from '../table/transfer.ts';

interface Holder {
  readonly oid: string;
  readonly name: string;
  readonly owns: boolean;
}

interface Today {
  readonly catalog: Catalog;
  readonly database: LiveDatabase;
  readonly formerOwners: readonly string[];
  /** The copy has the cluster's system identifier, so a renamed role can be found by its OID. */
  readonly isSameSystem: boolean;
}

const HOLDERS = `SELECT refobjid::text AS oid, pg_get_userbyid(refobjid) AS name, bool_or(deptype = 'o') AS owns
  FROM pg_shdepend JOIN unnest($1::text[]) object ON object = classid || ' ' || objid WHERE ${REFERS_HERE} GROUP BY refobjid ORDER BY 2`;
const DATABASE = `SELECT oid::text, datname AS name, pg_get_userbyid(datdba) AS owner, (${SYSTEM_ID}) AS "systemId"
  FROM pg_database WHERE datname = current_database()`;

/** Changes the copy, and returns notes. `script` has the copy's roles, and `objects` are those that return. */
export async function adjustRoles(
  transfer: Pick<Transfer, 'tools' | 'origin' | 'database'>,
  script: string,
  objects: readonly string[],
): Promise<readonly string[]> {
  const { origin, database } = transfer;
  const today = await readToday(transfer, script);
  return origin.sql(async (query) => {
    const notes: string[] = [];
    for (const holder of await selectRows<Holder>(query, HOLDERS, [objects])) {
      const { name, owns } = holder;
      const heir = heirOf(holder, today);
      if (heir === name) continue;
      if (heir === undefined) notes.push(await removeRole(query, holder, today));
      else {
        await provideRole(query, heir);
        await replaceRole(query, { database, from: name, to: heir });
        notes.push(`${heir} has what ${name} ${owns ? 'owned' : 'was granted'} at the target`);
      }
    }
    return notes;
  });
}

async function readToday(
  { tools, origin, database: name }: Pick<Transfer, 'tools' | 'origin' | 'database'>,
  script: string,
): Promise<Today> {
  const { systemId, oid, ...earlier } = await origin.sql((query) =>
    selectRow<Record<'oid' | 'name' | 'owner' | 'systemId', string>>(query, DATABASE),
  );
  return tools.sql(undefined, async (query) => {
    const isSameSystem = (await selectRow<{ id: string }>(query, SYSTEM_ID)).id === systemId;
    const catalog = await readCatalog((_, work) => work(query));
    const database = await selectRow<LiveDatabase>(query, LIVE_DATABASES, [name, null]);
    const { formerOwners, original } = successionOf({
      dumped: { ...earlier, ...(isSameSystem && { oid }) },
      memberships: membershipsIn(script),
      catalog,
      databases: [database],
      createsRoles: false,
    });
    return { catalog, database, formerOwners: original === undefined ? [] : formerOwners, isSameSystem };
  });
}

/** Undefined if the role is gone. Another user may have created a role of its own with the name. */
function heirOf({ oid, name }: Holder, { catalog, database, formerOwners, isSameSystem }: Today): string | undefined {
  if (formerOwners.includes(name)) return database.owner;
  const namesake = roleNamed(catalog, name);
  const isForeign = administeredAmong([name], { catalog, owner: database.owner, database: database.name }).length > 0;
  if (namesake !== undefined && (namesake.oid === oid || !isForeign)) return name;
  return isSameSystem ? catalog.roles.find((role) => role.oid === oid)?.name : undefined;
}

/** Its views and functions must not come to run as a superuser. */
async function removeRole(
  query: Query,
  { name, owns }: Holder,
  { catalog, database: { owner } }: Today,
): Promise<string> {
  if (owns && roleNamed(catalog, owner)?.attributes.includes('SUPERUSER') === true)
    throw new Refusal(DUMP_ERRORS.ownerGone({ role: name }));
  // DROP OWNED would also drop its other objects, which the tables may need.
  await provideRole(query, owner);
  await query(`REASSIGN OWNED BY ${identifier(name)} TO ${identifier(owner)}; DROP OWNED BY ${identifier(name)}`);
  return `role ${name} is gone, so its grants were left out${owns ? `, and ${owner} has what it owned` : ''}`;
}

async function provideRole(query: Query, name: string): Promise<void> {
  if ((await query('SELECT FROM pg_roles WHERE rolname = $1', [name])).length === 0)
    await query(`CREATE ROLE ${identifier(name)}`);
}
