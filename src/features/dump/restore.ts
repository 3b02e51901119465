// Restores one database or one table. Everything is loaded into a scratch database first, so a failure changes nothing.
import { join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import { identifier, literal } from '../../core/model/sql-quote.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { Refusal } from '../../system/refusal.ts';
import { readCatalog, roleNamed } from '../admin/roles/catalog.ts';
import { usersOf } from '../admin/roles/change.ts';
import type { Query } from '../feature.ts';
import { ifAny } from '../import/lists.ts';
import { assertFinished } from '../import/load/unfinished.ts';
import { extensionOf } from '../import/source/survey.ts';
import { admitPgbouncer, dropSubscriptions, hasPgbouncer } from '../import/staging/staging.ts';
import { asSuperuser, type SqlWork } from '../import/target.ts';
import {
  type Access,
  checkHolders,
  handOver,
  hasAdministeredRoles,
  incompleteRoles,
  openingStatements,
  provideRoles,
  readAccess,
} from './access.ts';
import { type Job, loadScheduler, loadScratch, scratchLoad, settingsOf } from './as-dumped.ts';
import { committing } from './commit.ts';
import { assertNoDoubts } from './doubts.ts';
import { withExclusionHint } from './exclusions/hint.ts';
import { fillViews, loadArchive, type Loaded, openDump, type Outcome, type Restored } from './load.ts';
import { grantLostPrivileges } from './lost-privileges.ts';
import { maskCopy } from './mask/apply.ts';
import { sealCopy } from './mask/seal.ts';
import { statementsOf } from './mask/statements.ts';
import { restoredName } from './names.ts';
import { restoreOwned } from './owned.ts';
import { dropReplaced, unmaskedNotes } from './refresh.ts';
import { SESSION } from './replace-role.ts';
import { type DumpRestoreRequest, withPlainName } from './request.ts';
import { releaseOutcome } from './returned-roles.ts';
import { schedulerEntries } from './scheduler.ts';
import { createScratch, dropScratches, newScratchName } from './scratch.ts';
import { sourceOf } from './source.ts';
import { type DumpRestored, WARNING_PREFIX } from './status.ts';
import { countRows, type Relation } from './table/parts.ts';
import { restoreTable } from './table/restore-table.ts';
import { type Context, type Task, withTools } from './tools.ts';
import { keptUsersNotes } from './users.ts';

const UNKNOWN_RIGHTS =
  'only its owner and the roles that have objects or grants in it can connect; admit others with "kornakctl user create --access connect"';

/** Also throws Refusal if the data was restored without some plain index or materialized view, or with values that are in doubt. */
export async function restoreDump(context: Context, request: DumpRestoreRequest, task: Task): Promise<DumpRestored> {
  const { unfinished, doubts = [], ...result } = await restoreData(context, withPlainName(request), task);
  const { source, table, database, rows, created_roles: roles, notes } = result;
  const outcome = `restored ${source} as ${table === null ? '' : `table ${table} in `}database ${database}`;
  context.publish({
    kind: 'dump.restored',
    text:
      outcome +
      ifAny(
        unfinished.map(({ name }) => name),
        (names) => `, without ${names}`,
      ).join(''),
  });
  const allNotes = [...ifAny(roles, (names) => `created the roles ${names}`), ...notes];
  assertFinished(`${outcome} (rows: ${rows})`, unfinished, [...doubts, ...allNotes]);
  assertNoDoubts(`${outcome} (rows: ${rows})`, doubts, allNotes);
  return result;
}

async function restoreData(context: Context, request: DumpRestoreRequest, task: Task): Promise<DumpRestored & Outcome> {
  const { signal } = task;
  const { member } = context;
  task.progress({ phase: 'checking the dump' });
  if (request.mask !== undefined) statementsOf(request.mask);
  const source = await sourceOf(context, request, signal);
  const { table, owner: user } = request;
  const database = table === undefined ? (request.as ?? restoredName(source.database, new Date())) : source.database;
  const scratch = newScratchName();
  // On a replica, the loaded data arrives through replication.
  const fills = member === undefined ? [] : [member.dataDir, join(member.dataDir, 'pg_wal')];
  return withTools(context, { activity: 'restore', signal, fills }, async (tools) => {
    let created: readonly string[] = [];
    try {
      // The stand-ins of an interrupted restore must not pass for existing roles.
      await dropScratches(context, tools, scratch);
      await tools
        .asTarget(dropReplaced)
        .catch((error: unknown) =>
          context.log.log('WARNING', `could not drop a replaced staging copy or its loading user: ${reasonOf(error)}`),
        );
      const restore = { context, source, request };
      const [access, roles] = await tools.sql(undefined, async (query) => {
        if (user === undefined) await assertDestination(query, database, table === undefined);
        const found = await readAccess(query, restore);
        return [found, await provideRoles(query, restore, found)] as const;
      });
      created = roles.names;
      const job = { ...restore, tools, task, scratch, database, access, createdRoles: roles.names };
      const loaded = await tools.asTarget(async (target) => {
        const dump = await openDump(target, source, request.exclude_objects);
        const restored = await load({ ...job, target, dump, limitedRoles: await limitedRoles(job) }).catch(
          (error: unknown) => Promise.reject(withExclusionHint(error, dump.entries, table)),
        );
        return { ...restored, notes: [...dump.exclusions.notes, ...restored.notes] };
      });
      const kept = releaseOutcome(created, await dropScratches(context, tools, scratch, created));
      const result = { source: request.dump ?? source.path, database, table: null, created_roles: kept.names };
      return { ...result, ...loaded, notes: [...roles.notes, ...kept.notes, ...loaded.notes] };
    } catch (error) {
      await dropScratches(context, tools, scratch, created);
      throw error instanceof Refusal
        ? withCause(error)
        : withCause(new Refusal(DUMP_ERRORS.restoreFailed({ detail: reasonOf(error) })));
    }
  });
}

async function load(job: Job): Promise<Restored> {
  const { table, owner: user } = job.request;
  if (user !== undefined) return restoreOwned(job, user);
  await newScratch(job);
  const [users] = keptUsersNotes(job.request, usersOf(job.access.catalog));
  job.task.progress({ phase: 'loading the dump', ...(users !== undefined && { detail: WARNING_PREFIX + users }) });
  if (table === undefined) return loadDatabase(job);
  return restoreTable(job, table, async (parts) => (await settle(job, parts)).notes);
}

/** The roles that this restore or an earlier one has created. */
function restoredRoles({ createdRoles, access }: Pick<Job, 'createdRoles' | 'access'>): readonly string[] {
  return [...createdRoles, ...incompleteRoles(access.catalog)];
}

async function limitedRoles(job: Pick<Job, 'tools' | 'createdRoles' | 'access'>): Promise<readonly string[]> {
  const names = [...restoredRoles(job), ...job.access.formerOwners];
  const rows = await job.tools.sql(undefined, (query) =>
    query('SELECT rolname FROM pg_roles WHERE rolname = ANY ($1::name[]) AND NOT rolsuper', [names]),
  );
  return rows.map(({ rolname }) => String(rolname));
}

/** Runs the mask, if there is one, once the owner has its objects. */
async function maskAsOwner(job: Job, loaded: Loaded): Promise<Loaded> {
  const { target, scratch, request } = job;
  if (request.mask === undefined) return loaded;
  const { access, notes } = await settle(job);
  const { owner } = access;
  const session = (work: SqlWork<void>): Promise<void> =>
    asSuperuser(
      target,
      async (query) => {
        await query('SET synchronous_commit = local; RESET track_activities');
        if (owner !== undefined) await query(`SET SESSION AUTHORIZATION ${identifier(owner)}`);
        await work(query);
      },
      scratch,
    );
  job.task.progress({ phase: 'masking' });
  const masked = await maskCopy(job, request.mask, { name: owner, session }, loaded);
  await asSuperuser(target, (query) => query('ANALYZE'), scratch);
  return { ...masked, notes: [...notes, ...masked.notes] };
}

/** Gives the owners of views the rights that those need, and then fills the materialized ones. */
async function completeViews(job: Job, loaded: Loaded): Promise<Outcome> {
  const { tools, scratch, source } = job;
  await tools.sql(scratch, (query) =>
    grantLostPrivileges(query, scratch, source.stored?.roles ?? '', restoredRoles(job)),
  );
  if (loaded.views.length === 0) return loaded;
  const { notes } = await settle(job);
  job.task.progress({ phase: 'filling materialized views' });
  const fill = async (query: Query): Promise<Outcome> => {
    await query(`${SESSION}; RESET track_activities`);
    return fillViews(query, job.dump, { ...loaded, notes: [...notes, ...loaded.notes] });
  };
  return asSuperuser(job.target, fill, scratch);
}

async function newScratch({ tools, target, scratch, access, source, request }: Job): Promise<void> {
  await tools.sql(undefined, (query) => createScratch(query, scratch, access.owner, source.stored?.dumped.options));
  if (request.mask !== undefined) await sealCopy(target, scratch, access.owner);
}

async function loadDatabase(job: Job): Promise<Restored> {
  const { tools, task, source, request, scratch, database } = job;
  // A trial with the schema alone, so that a refusal does not come after hours of loading.
  if (source.format === 'custom' && request.allow_administered !== true && hasAdministeredRoles(job.access)) {
    const all = scratchLoad(job);
    await loadArchive(
      { ...all, entries: all.entries.filter(({ section }) => section !== 'data') },
      job.dump,
      settingsOf(job),
    );
    await settle(job);
    await tools.sql(undefined, (query) => query(`DROP DATABASE ${scratch} WITH (FORCE)`));
    await newScratch(job);
  }
  const loaded = await completeViews(job, await maskAsOwner(job, await loadScratch(job)));
  // An SQL file's subscriptions name the replication slots of the original.
  await tools.sql(scratch, (query) => dropSubscriptions(query, scratch));
  const isPooled = await tools.sql(undefined, hasPgbouncer);
  await tools.sql(scratch, (query) => admitPgbouncer(query, isPooled));
  task.progress({ phase: 'counting rows' });
  const rows = await tools.sql(scratch, countRows);
  const owners = source.stored === undefined ? await tools.sql(scratch, ownerNotes) : [];
  const { access, notes } = await settle(job);
  const opening = await tools.sql(scratch, (query) => openingStatements(query, access, scratch));
  await task.passPointOfNoReturn();
  const rename = `ALTER DATABASE ${scratch} RENAME TO ${identifier(database)}`;
  const users = await committing(`database "${database}"`, () =>
    tools.sql(undefined, async (query) => {
      await query(['BEGIN', ...opening, rename].join('; '));
      const catalog = await readCatalog((_, work) => work(query));
      await query('COMMIT');
      return usersOf(catalog);
    }),
  );
  const closed =
    access.original?.connectionLimit === 0
      ? ['like its original, it has CONNECTION LIMIT 0; lift that with ALTER DATABASE']
      : [];
  const unknown = access.grants === undefined && owners.length === 0 ? [UNKNOWN_RIGHTS] : [];
  return {
    rows,
    unfinished: loaded.unfinished,
    doubts: loaded.doubts,
    notes: [
      ...unmaskedNotes(job),
      ...(await restoreScheduler({ ...job, access })),
      ...owners,
      ...new Set([...loaded.notes, ...notes]),
      ...keptUsersNotes(request, users),
      ...unknown,
      ...closed,
    ],
  };
}

/** Gives what former owners have in the scratch database to the current one, and checks who else has rights there. */
function settle(job: Job, parts?: readonly Relation[]): Promise<{ access: Access; notes: readonly string[] }> {
  return job.tools.sql(job.scratch, async (query) => {
    const access = await readAccess(query, job, job.access);
    const former = await handOver(query, access, job.scratch);
    if (job.request.allow_administered !== true) await checkHolders(query, access, job.createdRoles, parts);
    return { access, notes: ifAny(former, (names) => `${access.owner} owns what belonged to ${names} in the dump`) };
  });
}

/** A dump that was taken with --no-owner and --no-acl gives a database that no application can read. */
async function ownerNotes(query: Query): Promise<readonly string[]> {
  const [row] = await query(`SELECT bool_and(rolsuper AND coalesce(relacl = acldefault('r', relowner), true)) AS closed
    FROM pg_class c JOIN pg_roles r ON r.oid = relowner WHERE relkind = 'r' AND c.oid >= 16384 AND ${extensionOf('c')} IS NULL`);
  return row?.['closed'] === true
    ? ['only superusers can use its tables; for an application, restore it with --owner USER']
    : [];
}

/** Returns what the operator needs to know about it. */
async function restoreScheduler(job: Job): Promise<readonly string[]> {
  const { tools, database, source, access } = job;
  const scheduler = schedulerEntries(job.dump.entries);
  if (scheduler.all.length === 0 && source.hasScheduler !== true) return [];
  try {
    const [row] = await tools.sql(undefined, (query) =>
      query("SELECT current_setting('cron.database_name', true) AS name"),
    );
    if (row?.['name'] !== database)
      return [
        `left out pg_cron and the schema cron with its jobs, because cron.database_name is not "${database}"`,
        ...scheduler.dependents.map(({ text }) => `left out ${text.trim()}, which needs pg_cron`),
      ];
    // A file may be from another cluster, on which its jobs would act.
    const isOwn = source.stored !== undefined;
    const changes = isOwn
      ? access.formerOwners.map(
          (name) => `UPDATE cron.job SET username = ${literal(access.owner ?? name)} WHERE username = ${literal(name)}`,
        )
      : ['UPDATE cron.job SET active = false'];
    await loadScheduler(job, changes);
    await tools.sql(database, async (query) => {
      const { catalog } = await readAccess(query, job, access);
      await handOver(query, { ...access, catalog }, database);
    });
    return [
      ...(isOwn && roleNamed(access.catalog, access.owner ?? '')?.attributes.includes('LOGIN') === false
        ? [`pg_cron cannot run the jobs of ${access.owner}, which has no login; see "kornakctl database owner"`]
        : []),
      isOwn
        ? 'restored pg_cron; its jobs run on their schedules again'
        : 'restored pg_cron with every job inactive; check nodename and nodeport in cron.job, then set active',
    ];
  } catch (error) {
    throw new Refusal(DUMP_ERRORS.schedulerFailed({ database, detail: reasonOf(error) }));
  }
}

async function assertDestination(query: Query, database: string, isNew: boolean): Promise<void> {
  const isPresent = (await query('SELECT FROM pg_database WHERE datname = $1', [database])).length > 0;
  if (isPresent && isNew) throw new Refusal(DUMP_ERRORS.nameTaken({ kind: 'database', name: database }));
  if (!isPresent && !isNew) throw new Refusal(DUMP_ERRORS.noDatabase({ database }));
}

/** pg_restore and psql report no SQLSTATE. */
function withCause(error: Refusal): Refusal {
  if (error.problem.code !== DUMP_ERRORS.restoreFailed.code) return error;
  // From version 17, every dump sets this parameter, and an archive has a format that older programs cannot read.
  const detail =
    /unrecognized configuration parameter "transaction_timeout"|unsupported version \S+ in file header/.exec(
      error.message,
    )?.[0];
  if (detail !== undefined) return new Refusal(DUMP_ERRORS.fromNewerVersion({ detail }));
  const role = /role (".+?") does not exist/.exec(error.message)?.[1];
  return role === undefined ? error : new Refusal(DUMP_ERRORS.roleMissing({ role }));
}
