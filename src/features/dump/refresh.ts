// Replaces a staging copy with a newer one. Only a database that a restore has marked as a copy of the same original is ever dropped.
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Query } from '../feature.ts';
import { applyGrants, grantStatements } from '../import/adapt/grants.ts';
import { settingText, type StoredSetting } from '../import/adapt/settings-plan.ts';
import { readStoredSettings } from '../import/adapt/settings.ts';
import { ifAny } from '../import/lists.ts';
import { extensionOf } from '../import/source/survey.ts';
import { rolesOf } from '../import/staging/administered.ts';
import { objectsIn } from '../import/staging/destination.ts';
import { asideName, tidyAfterRename } from '../import/staging/rename.ts';
import { asOwner, dropDatabase, type Loader, type Staging } from '../import/staging/staging.ts';
import { asSuperuser, type Primary } from '../import/target.ts';
import { selectRows } from '../query.ts';
import { readAccess } from './access.ts';
import type { Job } from './as-dumped.ts';

const EXISTING = `select shobj_description(oid, 'pg_database') as comment,
  exists (select from pg_roles r where rolname = $2 and pg_has_role(r.oid, datdba, 'member')) as "isOwner" from pg_database where datname = $1`;
const MASKED = 'Kornak: masked ';
const REPLACED = "select datname as name from pg_database where datname ~ '^kornak_dump_restore_[0-9a-f]{8}_replaced$'";
/** The loading users whose databases have their final names. */
const LOADERS = `select distinct rolname as name, datname as database, pg_get_userbyid(datdba) as owner from pg_roles r, pg_database, aclexplode(datacl)
  where grantee = r.oid and rolname ~ '^kornak_dump_restore_[0-9a-f]{8}$' and datname !~ '^kornak_dump_restore_'`;
const OBJECTS = `select 'TABLE ' || c.oid::regclass as name from pg_class c
    where c.oid >= 16384 and relkind in ('r', 'p', 'v', 'm', 'S') and relpersistence <> 't' and ${extensionOf('c')} is null
  union all select 'SCHEMA ' || n.oid::regnamespace from pg_namespace n where nspname !~ '^(pg_|kornak_|information_schema$)' and ${extensionOf('n')} is null`;
const POLICIES = "select format('%I on %s', polname, polrelid::regclass) as name from pg_policy";

/**
 * The comments that mark a copy. They have its own name, so one that was renamed for other use is no longer marked. A restore writes
 * the first, which also tells the original from a later database of its name. An operator writes the second.
 * Releases without masks do not know the mark of a masked copy, and so refuse to replace it.
 */
function marksOf({ database, source }: Job, isMasked: boolean): readonly [string, string] {
  const start = `${isMasked ? MASKED : 'Kornak: '}staging copy ${identifier(database)} of ${identifier(source.database)} (version 1`;
  return [`${start}, OID ${source.stored?.dumped.oid ?? 'unknown'})`, `${start})`];
}

function commentStatement({ database }: Job, text: string): string {
  return `COMMENT ON DATABASE ${identifier(database)} IS ${literal(text)}`;
}

/** A file's database, and one that takes the place of its original, are not copies of something that stays. */
function isStagingCopy({ database, source, access }: Job): boolean {
  const isRecovery = source.database === database || (access.isOwn && access.original === undefined);
  return source.stored !== undefined && !isRecovery;
}

export function markStatements(job: Job): readonly string[] {
  return isStagingCopy(job) ? [commentStatement(job, marksOf(job, job.request.mask !== undefined)[0])] : [];
}

/** A file does not show whether it is restored as a copy, or to take its original's place. */
export function unmaskedNotes(job: Job): readonly string[] {
  if (job.request.mask !== undefined) return [];
  if (job.source.stored === undefined)
    return [
      'the database is not masked, so its users can read any production data that the file has; for a staging copy, see --mask',
    ];
  return isStagingCopy(job)
    ? [`the copy is not masked, so its users can read the production data of "${job.source.database}"; see --mask`]
    : [];
}

function checkMark(job: Job, comment: string): void {
  const { database, request } = job;
  const original = job.source.database;
  const isMasked = comment.startsWith(MASKED);
  if (isMasked && request.mask === undefined && request.no_mask !== true)
    throw new Refusal(DUMP_ERRORS.maskNeeded({ database }));
  const marks = marksOf(job, isMasked);
  if (marks.includes(comment)) return;
  const reason = comment.startsWith(marks[1].slice(0, -1))
    ? `it was copied from an earlier database "${original}", and may have taken that one's place; if it can be dropped, first run: ${commentStatement(job, marks[1])}`
    : `it is not marked as a staging copy of "${original}"`;
  throw new Refusal(DUMP_ERRORS.notReplaceable({ database, reason }));
}

/** Runs in the transaction that has renamed, and so locked, the earlier copy. It checks the mark once more, and keeps users out. */
export async function closeReplaced(query: Query, job: Job, staging: Staging): Promise<void> {
  for (const { comment } of await selectRows<{ comment: string | null }>(query, EXISTING, [asideName(staging), ''])) {
    checkMark(job, comment ?? '');
    await query(`ALTER DATABASE ${asideName(staging)} CONNECTION LIMIT 0`);
  }
}

/** Whether the restore replaces an earlier copy. Throws Refusal if it was asked to replace any other database that has data. */
export async function isReplacing(job: Job, user: string): Promise<boolean> {
  const { target, database, source, request } = job;
  if (request.replace !== true) return false;
  const [existing] = await asSuperuser(target, (query) =>
    selectRows<{ comment: string | null; isOwner: boolean }>(query, EXISTING, [database, user]),
  );
  if (existing === undefined || (await objectsIn(target, database)).length === 0) return false;
  const refuse = (reason: string): never => {
    throw new Refusal(DUMP_ERRORS.notReplaceable({ database, reason }));
  };
  const { isOwn, original } = await asSuperuser(target, (query) => readAccess(query, job, job.access));
  if (original?.name === database) refuse('it is the original');
  checkMark(job, existing.comment ?? '');
  if (isOwn && original === undefined)
    refuse(`its original "${source.database}" is gone, so it may have taken that one's place`);
  if (!existing.isOwner) refuse(`${user} has no owner access to it`);
  return true;
}

async function namesIn(query: Query, select: string): Promise<readonly string[]> {
  return (await query(select)).map(({ name }) => String(name));
}

/** Gives the objects that both copies have the earlier one's grants. Returns notes about its policies and settings. */
export function keepRights(primary: Primary, loader: Loader): Promise<readonly string[]> {
  const groups = rolesOf(loader)
    .filter((name) => name !== loader.owner)
    .map(identifier)
    .join(', ');
  const carry = async (earlier: Query, here: Query): Promise<readonly string[]> => {
    const roles = (await namesIn(earlier, 'select rolname as name from pg_roles')).filter(
      (name) => name !== loader.owner,
    );
    const revokes = (await namesIn(earlier, OBJECTS)).map((name) => `REVOKE ALL ON ${name} FROM ${groups}`);
    await applyGrants(here, { statements: [...revokes, ...(await grantStatements(earlier, roles))] });
    const policies = new Set(await namesIn(here, POLICIES));
    const lost = (await namesIn(earlier, POLICIES)).filter((name) => !policies.has(name));
    const settingsOf = async (database: string): Promise<readonly StoredSetting[]> =>
      (await readStoredSettings(earlier, database)).filter(({ role }) => role === null);
    const kept = await settingsOf(loader.database);
    const overridden = (await settingsOf(loader.name)).filter(({ name, value }) =>
      kept.some((it) => it.name === name && it.value !== value),
    );
    return [
      ...ifAny(lost, (names) => `only the earlier copy had these policies, so they no longer limit anybody: ${names}`),
      ...ifAny(
        overridden.map(settingText),
        (names) =>
          `the copy keeps its earlier settings; to follow the original, set these with ALTER DATABASE: ${names}`,
      ),
    ];
  };
  return asSuperuser(primary, (earlier) => asOwner(primary, loader, (here) => carry(earlier, here)), loader.database);
}

/** Drops the replaced copies and the loading users of finished restores, also of one that was interrupted after its rename. */
export function dropReplaced(primary: Primary): Promise<void> {
  return asSuperuser(primary, async (query) => {
    for (const name of await namesIn(query, REPLACED)) await dropDatabase(primary, name);
    for (const loader of await selectRows<Omit<Staging, 'newRoles'>>(query, LOADERS))
      await tidyAfterRename(primary, { ...loader, newRoles: [] });
  });
}
