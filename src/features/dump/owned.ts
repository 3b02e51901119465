// Restores a dump for another owner as an import does: an unprivileged user loads it, and the database's owner gets every object.
import { isDeepStrictEqual } from 'node:util';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { identifier } from '../../postgres/jobs/bootstrap/create-roles.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Catalog, membersOf, readCatalog, roleNamed } from '../admin/roles/catalog.ts';
import { findGroup, groupName } from '../admin/roles/groups.ts';
import { actAs, hasOtherRights, requireOwnership } from '../admin/roles/ownership.ts';
import { shareOwner } from '../admin/roles/plan-owner.ts';
import type { Query } from '../feature.ts';
import { ifAny } from '../import/lists.ts';
import { localeText } from '../import/review.ts';
import { OMITTED_EXTENSION } from '../import/source/providers.ts';
import { type Extension, extensionOf, LOCALE_OPTIONS } from '../import/source/survey.ts';
import { refuseAdministered, rolesOf } from '../import/staging/administered.ts';
import { OMITTED_TYPES, restoreCommand, selectEntries } from '../import/staging/archive.ts';
import { type Destination, readDestination } from '../import/staging/destination.ts';
import { renameStaging, tidyAfterRename } from '../import/staging/rename.ts';
import {
  completeLoad,
  createStaging,
  dropStaging,
  type Loader,
  openLoader,
  stagingFor,
} from '../import/staging/staging.ts';
import { asSuperuser, type Command, forCleanUp, type LoadTarget, runPipeline } from '../import/target.ts';
import { errorText, selectRow } from '../query.ts';
import type { Access, Restore } from './access.ts';
import type { DumpFile } from './dump-file.ts';
import { PSQL } from './load.ts';
import { LOOKUP_OBJECTS } from './old-lookup.ts';
import { replaceInPolicies } from './replace-role.ts';
import { usageError } from './request.ts';
import { NAME, unquoted } from './roles.ts';
import { SCHEDULER_OBJECTS, scriptFilter } from './scheduler.ts';
import { WARNING_PREFIX } from './status.ts';
import { coOwnersOf } from './succession.ts';
import { countRows } from './table.ts';
import type { Task } from './tools.ts';

interface Wish extends Restore {
  readonly access: Access;
  readonly scratch: string;
  readonly database: string;
  readonly user: string;
}

const JOBS = 2;
const EXTENSION = new RegExp(`^CREATE EXTENSION IF NOT EXISTS ${NAME} WITH SCHEMA ${NAME};`, 'gm');
const OMITTED = `^-- Name: (.*); Type: (${OMITTED_TYPES})[A-Z ]*;`;
const SKIPPED = `; Type: (ACL|DEFAULT ACL|EXTENSION|SECURITY LABEL);|^-- Name: (EXTENSION|${OMITTED_TYPES}) .*; Type: COMMENT;`;

/** Does for a plain script what --no-owner and --no-tablespaces do, and leaves the data of COPY alone. */
const WITHOUT_OWNERS = String.raw`
  !copying && /^-- (Data for )?Name: / { data = /^-- Data/ }
  !data && /^(ALTER .* OWNER TO .*|SET SESSION AUTHORIZATION .*);\r?$/ { next }
  !copying && /^SET default_tablespace = / { next }
  !data && !/^CREATE SCHEMA IF NOT EXISTS / { sub(/^CREATE SCHEMA /, "CREATE SCHEMA IF NOT EXISTS ") }
  /^COPY .* FROM stdin;\r?$/ { copying = data = 1 }
  /^\\\.\r?$/ { copying = 0 }
  { print }`;

const FINDINGS = `select ${LOCALE_OPTIONS} as locale, array(select oid::regclass::text from pg_class where relrowsecurity) as secured,
    array(select p.oid::regproc::text from pg_proc p
      where prosecdef and pronamespace <> 'pg_catalog'::regnamespace and ${extensionOf('p')} is null) as definers
  from pg_database d where datname = current_database()`;

export async function restoreOwned(
  target: LoadTarget,
  wish: Wish,
  task: Task,
): Promise<{ rows: number; notes: readonly string[] }> {
  const { source: file, scratch, database, user } = wish;
  const found = await readDestination(target, database, user);
  const destination = { ...found, locale: found.locale ?? file.stored?.dumped.options ?? null };
  const warnings = checkUser(user, destination);
  if (wish.request.allow_administered !== true) refuseAdministered([user, ...rolesOf(destination)], destination);
  // Each phase repeats the warnings, because a client sees only the latest. The restore can be cancelled until the rename.
  const report = (phase: string): void =>
    task.progress({ phase, ...(warnings.length > 0 && { detail: WARNING_PREFIX + warnings.join('; ') }) });
  report('checking the dump');
  const { extensions, omitted } = await scan(target, file);
  const staging = stagingFor(destination, scratch);
  try {
    await createStaging(target, destination, scratch, extensions);
    const loader = await openLoader(target, staging);
    report('loading the dump');
    const leftOut = [...omitted, ...(await load(target, loader, file))];
    report('analyzing');
    await completeLoad(target, loader, JOBS);
    await asSuperuser(target, (query) => adaptPolicies(query, wish, destination), scratch);
    const [rows, notes] = await asSuperuser(
      target,
      async (query) => [await countRows(query), await notesOn(query, file.stored?.dumped.options)] as const,
      scratch,
    );
    await readDestination(target, database);
    await task.passPointOfNoReturn();
    await renameStaging(target, staging, async (query) => {
      const catalog = await readCatalog((_, work) => work(query));
      for (const statement of [...ownerAccess(user, database, catalog), ...coOwnerAccess(destination, catalog)])
        await query(statement);
    });
    const tidied = await tidyAfterRename(target, staging).catch((error: unknown) => [
      `could not remove the role ${scratch} or the database ${scratch}_empty: ${errorText(error)}`,
    ]);
    return { rows, notes: [...ifAny(leftOut, (names) => `left out ${names}`), ...warnings, ...notes, ...tidied] };
  } catch (error) {
    // The caller tries again, and logs what it cannot drop.
    await Promise.allSettled([dropStaging(forCleanUp(target), staging)]);
    throw error;
  }
}

/** Policies for the original's owners and groups apply to those of the copy instead. */
async function adaptPolicies(query: Query, { source, access }: Wish, destination: Destination): Promise<void> {
  if (source.stored === undefined) return;
  const [{ database, owner, catalog }, original] = [destination, source.stored.dumped];
  const heirs = new Map([
    ...[original.owner, groupName(original.name, 'owner'), ...access.formerOwners].map(
      (name) => [name, owner] as const,
    ),
    ...(['read-write', 'read-only'] as const).map(
      (level) => [groupName(original.name, level), groupName(database, level)] as const,
    ),
  ]);
  for (const [from, to] of heirs)
    if (roleNamed(catalog, from) !== undefined) await replaceInPolicies(query, { database, from, to });
}

/** Throws Refusal unless the user can become an owner without gaining rights in other databases. Returns warnings about a shared account. */
function checkUser(name: string, { database, owner, catalog }: Destination): readonly string[] {
  const user = roleNamed(catalog, name);
  if (user?.attributes.includes('LOGIN') !== true) throw new Refusal(ADMIN_ERRORS.noUser({ name }));
  const shared = (names: string): string => `these users have owner access too: ${names}`;
  if (owner === name) return ifAny(coOwnersOf(catalog, name, groupName(database, 'owner')), shared);
  if (owner === groupName(database, 'owner')) {
    const others = membersOf(catalog, owner).flatMap((each) => (each === user ? [] : each.name));
    // The group has outlived a dropped database, and would give the new data to that one's owners.
    if (
      others.length > 0 &&
      !user.memberOf.includes(owner) &&
      !catalog.databases.some((each) => each.name === database)
    )
      throw usageError(
        `${others.join(', ')} owned an earlier database "${database}", and would own this one too; choose another name`,
      );
    return ifAny(others, shared);
  }
  const ownership = requireOwnership(database, catalog);
  if (!ownership.members.includes(user) && hasOtherRights(ownership.owner, ownership))
    throw new Refusal(ADMIN_ERRORS.noOwnerAccess({ name, database }));
  return shareOwner(user, ownership).warnings ?? [];
}

/** The statements that give the user owner access to the restored database. */
function ownerAccess(name: string, database: string, catalog: Catalog): readonly string[] {
  if (!catalog.databases.some((each) => each.name === database && each.owner === name))
    return shareOwner({ name, attributes: ['LOGIN'] }, requireOwnership(database, catalog)).statements;
  const group = findGroup(catalog, database, 'owner');
  return group === undefined ? [] : [`GRANT ${identifier(group.name)} TO ${identifier(name)}`];
}

/** The setting with which the other owners act as the first was dropped with the earlier database of this name. */
function coOwnerAccess({ database, owner, catalog: before }: Destination, catalog: Catalog): readonly string[] {
  if (before.databases.some(({ name }) => name === database)) return [];
  return coOwnersOf(catalog, owner, groupName(database, 'owner')).flatMap((name) =>
    actAs({ name, attributes: ['LOGIN'] }, owner, database),
  );
}

function sqlOf(target: LoadTarget, { format, path }: DumpFile): Command {
  return {
    words:
      format === 'plain'
        ? ['gzip', '--decompress', '--stdout', '--force', path]
        : [target.program('pg_restore'), '--schema-only', '--file=-', path],
  };
}

/** Finds the extensions, which the superuser creates beforehand. The data of COPY cannot name one. */
async function scan(
  target: LoadTarget,
  file: DumpFile,
): Promise<{ extensions: readonly Extension[]; omitted: readonly string[] }> {
  const program = String.raw`/^COPY .* FROM stdin;\r?$/, /^\\\.\r?$/ { next } /^CREATE EXTENSION |${OMITTED}/`;
  const text = await runPipeline(target, 'reading the dump', sqlOf(target, file), { words: ['awk', program] });
  const all = [...text.matchAll(EXTENSION)].map(([, name = '', schema = '']) => ({
    name: unquoted(name),
    schema: unquoted(schema),
  }));
  const objects = file.format === 'plain' ? [...text.matchAll(new RegExp(OMITTED, 'gm'))] : [];
  return {
    extensions: all.filter(({ name }) => !OMITTED_EXTENSION.test(name)),
    omitted: [
      ...all.flatMap(({ name }) => (OMITTED_EXTENSION.test(name) ? `EXTENSION ${name}` : [])),
      ...objects.map(([, name, type]) => `${type} ${name}`),
    ],
  };
}

/** Returns what it has left out of an archive. */
async function load(target: LoadTarget, loader: Loader, file: DumpFile): Promise<readonly string[]> {
  if (file.format === 'custom') {
    const { args, omitted } = await selectEntries(target, file.path, loader);
    await runPipeline(target, 'pg_restore', restoreCommand(target, loader, `--jobs=${JOBS}`, ...args));
    return omitted;
  }
  // A script that somebody wrote may rely on its triggers.
  if (file.isDump !== true)
    await asSuperuser(target, (query) => query(`ALTER ROLE ${loader.name} RESET session_replication_role`));
  const psql = [target.program('psql'), ...PSQL, `--command=SET ROLE ${identifier(loader.owner)}`, '--file=-'];
  const filter = scriptFilter('except', [
    OMITTED,
    SKIPPED,
    LOOKUP_OBJECTS,
    ...(file.hasScheduler === true ? [SCHEDULER_OBJECTS] : []),
  ]);
  await runPipeline(
    target,
    'psql',
    sqlOf(target, file),
    { words: filter },
    { words: ['awk', WITHOUT_OWNERS] },
    { words: psql, place: loader.place },
  );
  return [];
}

async function notesOn(query: Query, originalLocale: object | undefined): Promise<readonly string[]> {
  const { locale, secured, definers } = await selectRow<{
    locale: Record<string, string>;
    secured: string[];
    definers: string[];
  }>(query, FINDINGS);
  return [
    ...(isDeepStrictEqual(locale, originalLocale)
      ? []
      : [`the database has ${localeText(locale)}; if the original had another locale, text sorts differently`]),
    ...ifAny(secured, (names) => `unless they are forced, the row security policies of ${names} do not bind the owner`),
    ...ifAny(
      definers,
      (names) =>
        `the dump's grants were left out, so every user of the database can run these SECURITY DEFINER functions: ${names}`,
    ),
  ];
}
