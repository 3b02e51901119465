// Gives a copy with a new owner its policies and grants.
import { reachedBy, roleNamed } from '../../admin/roles/catalog.ts';
import { groupName } from '../../admin/roles/groups.ts';
import type { Query } from '../../feature.ts';
import { applyGrants } from '../../import/adapt/grants.ts';
import type { Destination } from '../../import/staging/destination.ts';
import { asOwner, type Loader } from '../../import/staging/staging.ts';
import { asSuperuser, type Primary } from '../../import/target.ts';
import type { Job } from '../as-dumped.ts';
import { keepRights } from '../refresh.ts';
import { replaceInPolicies } from '../replace-role.ts';
import { readContents } from './contents.ts';
import type { DumpedRights } from './dumped.ts';
import { type Narrowing, narrowRights } from './narrow.ts';

/** Adapts the policies, and returns what `settleGrants` must take back. That depends on the roles that they named before. */
export async function adaptRights(
  job: Job,
  loader: Loader,
  destination: Destination,
  rights: DumpedRights,
): Promise<Narrowing> {
  const narrowing = await planNarrowing(job, loader, destination, rights);
  await asSuperuser(job.target, (query) => adaptPolicies(query, job, destination), job.scratch);
  return narrowing;
}

/** Returns notes. */
export async function settleGrants(
  primary: Primary,
  loader: Loader,
  { first, last, notes }: Narrowing,
  replaces: boolean,
): Promise<readonly string[]> {
  await asOwner(primary, loader, (here) => applyGrants(here, { statements: first }));
  const kept = replaces ? await keepRights(primary, loader) : [];
  await asOwner(primary, loader, (here) => applyGrants(here, { statements: last }));
  return [...notes, ...kept];
}

function originalOwners({ source: { stored }, access }: Job): readonly string[] {
  return stored === undefined
    ? []
    : [stored.dumped.owner, groupName(stored.dumped.name, 'owner'), ...access.formerOwners];
}

/** A script that somebody wrote has run its own grants. */
async function planNarrowing(
  job: Job,
  loader: Loader,
  { catalog }: Destination,
  rights: DumpedRights,
): Promise<Narrowing> {
  const { target, source, database } = job;
  if (source.isDump === false) return { first: [], last: [], notes: [] };
  const { stored } = source;
  return narrowRights(await asOwner(target, loader, readContents), rights, {
    database,
    heirs: [...reachedBy(catalog, loader.owner), ...originalOwners(job)],
    original: stored && { database: stored.dumped.name, roles: stored.roles },
  });
}

/** Policies for the original's owners and groups apply to those of the copy instead. */
async function adaptPolicies(query: Query, job: Job, destination: Destination): Promise<void> {
  const { source } = job;
  if (source.stored === undefined) return;
  const { database, owner, catalog } = destination;
  const original = source.stored.dumped;
  const heirs = new Map([
    ...originalOwners(job).map((name) => [name, owner] as const),
    ...(['read-write', 'read-only'] as const).map(
      (level) => [groupName(original.name, level), groupName(database, level)] as const,
    ),
  ]);
  for (const [from, to] of heirs)
    if (roleNamed(catalog, from) !== undefined) await replaceInPolicies(query, { database, from, to });
}
