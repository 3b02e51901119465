// Restores a dump for another owner as an import does: an unprivileged user loads it, and the database's owner gets every object.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import { identifier } from '../../core/model/sql-quote.ts';
import { ADMIN_ERRORS } from '../../errors/features/admin.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Catalog, membersOf, readCatalog, roleNamed } from '../admin/roles/catalog.ts';
import { usersOf } from '../admin/roles/change.ts';
import { findGroup, groupName } from '../admin/roles/groups.ts';
import { actAs, hasOtherRights, requireOwnership } from '../admin/roles/ownership.ts';
import { shareOwner } from '../admin/roles/plan-owner.ts';
import type { Query } from '../feature.ts';
import { ifAny } from '../import/lists.ts';
import { readScript } from '../import/load/archive.ts';
import { psql } from '../import/load/statements.ts';
import { localeText } from '../import/review.ts';
import { OMITTED_EXTENSION } from '../import/source/providers.ts';
import { type Extension, extensionOf, LOCALE_OPTIONS } from '../import/source/survey.ts';
import { refuseAdministered, rolesOf } from '../import/staging/administered.ts';
import { type Destination, readDestination } from '../import/staging/destination.ts';
import { renameStaging, tidyAfterRename } from '../import/staging/rename.ts';
import { OMITTED_TYPES } from '../import/staging/selection.ts';
import {
  asOwner,
  completeLoad,
  createStaging,
  dropStaging,
  type Loader,
  openLoader,
  type Staging,
  stagingFor,
} from '../import/staging/staging.ts';
import { asSuperuser, clientOf, forCleanUp } from '../import/target.ts';
import { selectRow } from '../query.ts';
import type { Job } from './as-dumped.ts';
import { committing } from './commit.ts';
import { fillViews, JOBS, type Restored } from './load.ts';
import { maskCopy, type MaskOwner } from './mask/apply.ts';
import { sealCopy } from './mask/seal.ts';
import { closeReplaced, dropReplaced, isReplacing, markStatements, unmaskedNotes } from './refresh.ts';
import { unquoted, usageError } from './request.ts';
import { adaptRights, settleGrants } from './rights/apply.ts';
import { type DumpedRights, dumpedRights, RIGHTS_LINES, rightsText } from './rights/dumped.ts';
import { NAME } from './roles.ts';
import { scriptFilter } from './scheduler.ts';
import { awk, runScript, textOf } from './script.ts';
import { type LoadedPart, loadSelection } from './staging-load.ts';
import { WARNING_PREFIX } from './status.ts';
import { coOwnersOf } from './succession.ts';
import { countRows } from './table/parts.ts';
import { keepsUsers, keptUsersNotes } from './users.ts';

const EXTENSION = new RegExp(`^CREATE EXTENSION IF NOT EXISTS ${NAME} WITH SCHEMA ${NAME};`, 'gm');
const OMITTED = `^-- Name: (.*); Type: (${OMITTED_TYPES})[A-Z ]*;`;
const SKIPPED = `; Type: (ACL|DEFAULT ACL|EXTENSION|SECURITY LABEL);|^-- Name: (EXTENSION|${OMITTED_TYPES}) .*; Type: COMMENT;`;

/** Does for a plain script what --no-owner and --no-tablespaces do, and leaves the data of COPY alone. The extensions exist already, and --clean must not drop them. */
const WITHOUT_OWNERS = String.raw`
  !copying && /^-- (Data for )?Name: / { data = /^-- Data/; started = 1 }
  /^-- PostgreSQL database dump\r?$/ { dump = 1 }
  dump && !started && /^DROP (EXTENSION|SCHEMA) / { next }
  !data && /^(ALTER .* OWNER TO .*|SET SESSION AUTHORIZATION .*);\r?$/ { next }
  !copying && /^SET default_tablespace = / { next }
  !data && !/^CREATE SCHEMA IF NOT EXISTS / { sub(/^CREATE SCHEMA /, "CREATE SCHEMA IF NOT EXISTS ") }
  /^COPY .* FROM stdin;\r?$/ { copying = data = 1 }
  /^\\\.\r?$/ { copying = 0 }
  { print }`;

const FINDINGS = `select ${LOCALE_OPTIONS} as locale, array(select oid::regclass::text from pg_class where relrowsecurity) as secured,
    array(select p.oid::regproc::text from pg_proc p
      where prosecdef and has_function_privilege('public', p.oid, 'execute') and prorettype <> 'trigger'::regtype
        and pronamespace <> 'pg_catalog'::regnamespace and ${extensionOf('p')} is null) as definers
  from pg_database d where datname = current_database()`;

export async function restoreOwned(job: Job, user: string): Promise<Restored> {
  const { target, task, request, source: file, scratch, database } = job;
  const users = usersOf(job.access.catalog);
  const replaces = await isReplacing(job, user);
  const found = await readDestination(target, database, { user, replaces, keepsUsers: keepsUsers(request, users) });
  const destination = { ...found, locale: found.locale ?? file.stored?.dumped.options ?? null };
  const warnings = [...checkUser(user, destination), ...destination.warnings, ...keptUsersNotes(request, users)];
  if (request.allow_administered !== true) refuseAdministered([user, ...rolesOf(destination)], destination);
  // Each phase repeats the warnings, because a client sees only the latest. The restore can be cancelled until the rename.
  const report = (phase: string): void =>
    task.progress({ phase, ...(warnings.length > 0 && { detail: WARNING_PREFIX + warnings.join('; ') }) });
  report('checking the dump');
  const { extensions, omitted, rights } = await scan(job);
  const staging = { ...stagingFor(destination, scratch), replaces };
  try {
    await createStaging(target, destination, scratch, extensions);
    if (request.mask !== undefined) await sealCopy(target, scratch, staging.owner);
    const loader = await openLoader(target, staging);
    report('loading the dump');
    const loaded = await loadAndMask(job, loader, report);
    const leftOut = ifAny([...omitted, ...loaded.omitted], (names) => `left out ${names}`);
    report('analyzing');
    await completeLoad(target, loader, JOBS);
    const narrowing = await adaptRights(job, loader, destination, rights);
    report('filling materialized views');
    const filled = await asOwner(target, loader, (here) => fillViews(here, job.dump, loaded));
    const kept = await settleGrants(target, loader, narrowing, replaces);
    const [rows, notes] = await asSuperuser(
      target,
      async (query) => [await countRows(query), await notesOn(query, file.stored?.dumped.options)] as const,
      scratch,
    );
    await readDestination(target, database, { keepsUsers: true, replaces: replaces && (await isReplacing(job, user)) });
    await task.passPointOfNoReturn();
    await committing(`database "${database}"`, () =>
      renameStaging(target, staging, async (query) => {
        if (replaces) await closeReplaced(query, job, staging);
        const catalog = await readCatalog((_, work) => work(query));
        for (const statement of [
          ...ownerAccess(user, database, catalog),
          ...coOwnerAccess(destination, catalog),
          ...markStatements(job),
        ])
          await query(statement);
      }),
    );
    const tidied = await tidy(job, staging);
    return {
      ...filled,
      rows,
      notes: [...unmaskedNotes(job), ...leftOut, ...warnings, ...filled.notes, ...notes, ...kept, ...tidied],
    };
  } catch (error) {
    // The caller tries again, and logs what it cannot drop.
    const mayBeInUse = error instanceof Refusal && error.problem.code === DUMP_ERRORS.outcomeUnknown.code;
    if (!mayBeInUse) await Promise.allSettled([dropStaging(forCleanUp(target), staging)]);
    throw error;
  }
}

async function loadAndMask(job: Job, loader: Loader, report: (phase: string) => void): Promise<LoadedPart> {
  const { source, request } = job;
  const loaded = await (source.format === 'custom' ? loadSelection(job, loader) : loadScript(job, loader));
  if (request.mask === undefined) return loaded;
  report('masking');
  return maskCopy(job, request.mask, maskOwner(job, loader), loaded);
}

function maskOwner(job: Job, loader: Loader): MaskOwner {
  return {
    name: loader.owner,
    async session(work) {
      await enableTriggers(job, loader);
      await asOwner(job.target, loader, work);
    },
  };
}

/** In the later sessions of the loading user. */
async function enableTriggers({ target }: Job, loader: Loader): Promise<void> {
  await asSuperuser(target, (query) => query(`ALTER ROLE ${loader.name} RESET session_replication_role`));
}

/** Returns notes. The copy is in service, so a failure here does not fail the restore. */
async function tidy({ target }: Job, staging: Staging): Promise<readonly string[]> {
  try {
    const notes = await tidyAfterRename(target, staging);
    await dropReplaced(target);
    return notes;
  } catch (error) {
    return [
      `could not remove a role or an earlier database whose name starts with kornak_dump_restore: ${reasonOf(error)}`,
    ];
  }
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

/** Finds the extensions, which the superuser creates beforehand, and the rights. The data of COPY cannot name either. */
async function scan({
  target,
  source: file,
  dump,
}: Job): Promise<{ extensions: readonly Extension[]; omitted: readonly string[]; rights: DumpedRights }> {
  const program = String.raw`/^COPY .* FROM stdin;\r?$/, /^\\\.\r?$/ { next } ${RIGHTS_LINES} /^SET client_encoding |^CREATE EXTENSION |${OMITTED}/`;
  const text =
    file.format === 'plain'
      ? await readScript(target, textOf(file), awk(program))
      : dump.entries.flatMap(({ type, sql }) => (type === 'EXTENSION' ? sql : [])).join('\n');
  const all = [...text.matchAll(EXTENSION)].map(([, name = '', schema = '']) => ({
    name: unquoted(name),
    schema: unquoted(schema),
  }));
  const objects = [...text.matchAll(new RegExp(OMITTED, 'gm'))];
  return {
    rights: dumpedRights(file.format === 'plain' ? text : rightsText(dump.entries)),
    extensions: all.filter(({ name }) => !OMITTED_EXTENSION.test(name)),
    omitted: [
      ...all.flatMap(({ name }) => (OMITTED_EXTENSION.test(name) ? `EXTENSION ${name}` : [])),
      ...objects.map(([, name, type]) => `${type} ${name}`),
    ],
  };
}

async function loadScript(job: Job, loader: Loader): Promise<LoadedPart> {
  const { target, source } = job;
  // A script that somebody wrote may rely on its triggers.
  if (source.isDump !== true) await enableTriggers(job, loader);
  const views = await runScript(
    { target, database: loader.name },
    source,
    { words: scriptFilter('except', [OMITTED, SKIPPED]) },
    awk(WITHOUT_OWNERS),
    psql(target, clientOf(loader.place), `--command=SET ROLE ${identifier(loader.owner)}`),
  );
  return { views, omitted: [], notes: [], unfinished: [] };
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
    ...ifAny(definers, (names) => `every user of the database can run these SECURITY DEFINER functions: ${names}`),
  ];
}
