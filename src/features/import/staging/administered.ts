// Keeps loaded data from the roles that another user administers. That user could have created a role with a name that the data mentions.
import { namesText } from '../../../core/basics/first-few.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { administratorsOf } from '../../admin/roles/administered.ts';
import { type Catalog, roleNamed } from '../../admin/roles/catalog.ts';
import { groupName } from '../../admin/roles/groups.ts';

interface Place {
  readonly catalog: Catalog;
  /** The owner of the data. */
  readonly owner?: string | undefined;
  /** The live database that the data belongs to. Somebody has already decided on the roles that have rights in it. */
  readonly database?: string | undefined;
}

export function administeredAmong(names: readonly string[], { catalog, owner, database = '' }: Place): string[] {
  return [...new Set(names)].filter((name) => {
    const role = roleNamed(catalog, name);
    if (role === undefined || [...role.grantedOn, ...role.neededIn].includes(database)) return false;
    return administratorsIn(catalog, name, owner).length > 0;
  });
}

/** The creator of a role is its member too, so it would pass for a co-owner if that role is the owner. */
function administratorsIn(catalog: Catalog, name: string, owner: string | undefined): readonly string[] {
  const direct = administratorsOf(catalog, name).filter((each) => roleNamed(catalog, each)?.adminOf.includes(name));
  return [...new Set([...(name === owner ? direct : []), ...administratorsOf(catalog, name, owner)])];
}

export function refuseAdministered(names: readonly string[], place: Place): void {
  const roles = administeredAmong(names, place).map(
    (name) => `${name} (by ${administratorsIn(place.catalog, name, place.owner).join(', ')})`,
  );
  if (roles.length > 0) throw new Refusal(DUMP_ERRORS.administered({ roles: namesText(roles) }));
}

/** The roles that get rights on everything that is loaded into a destination. */
export function rolesOf({ database, owner }: { readonly database: string; readonly owner: string }): readonly string[] {
  return [owner, groupName(database, 'read-write'), groupName(database, 'read-only')];
}
