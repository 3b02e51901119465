// Restores one database or one table. Everything is loaded into a scratch database first, so a failure changes nothing.
import { join } from 'node:path';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { identifier } from '../../postgres/jobs/bootstrap/create-roles.ts';
import { reasonOf } from '../../postgres/access/base/job-failure.ts';
import { literal } from '../../postgres/access/sql/sql-connection.ts';
import { Refusal } from '../../system/refusal.ts';
import { roleNamed } from '../admin/roles/catalog.ts';
import type { Query } from '../feature.ts';
import { ifAny } from '../import/lists.ts';
import { extensionOf } from '../import/source/survey.ts';
import { admitPgbouncer, dropSubscriptions, hasPgbouncer } from '../import/staging/staging.ts';
import {
  type Access,
  checkHolders,
  handOver,
  hasAdministeredRoles,
  incompleteRoles,
  openingStatements,
  provideRoles,
  readAccess,
  type Restore,
} from './access.ts';
import { loadScheduler, loadTable, type OpenDump, openDump } from './load.ts';
import { grantLostPrivileges } from './lost-privileges.ts';
import { restoredName } from './names.ts';
import { restoreOwned } from './owned.ts';
import type { DumpRestoreRequest } from './request.ts';
import { releaseOutcome } from './returned-roles.ts';
import { createScratch, dropScratches, newScratchName } from './scratch.ts';
import { sourceOf } from './source.ts';
import type { DumpRestored } from './status.ts';
import { countRows, type Relation } from './table.ts';
import { type Context, type Task, type Tools, withTools } from './tools.ts';

interface Job extends Restore {
  readonly tools: Tools;
  readonly task: Task;
  readonly scratch: string;
  /** The new database, or the one that gets the table. */
  readonly database: string;
  /** From before the load. */
  readonly access: Access;
  readonly createdRoles: readonly string[];
}

interface Loaded {
  readonly table?: string;
  readonly rows: number;
  readonly notes: readonly string[];
}

const UNKNOWN_RIGHTS =
  'only its owner and the roles that have objects or grants in it can connect; admit others with "kornakctl user create --access connect"';

export async function restoreDump(context: Context, request: DumpRestoreRequest, task: Task): Promise<DumpRestored> {
  const [{ signal }, { member }] = [task, context];
  task.progress({ phase: 'checking the dump' });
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
      const restore = { context, source, request };
      const [access, roles] = await tools.sql(undefined, async (query) => {
        if (user === undefined) await assertDestination(query, database, table === undefined);
        const found = await readAccess(query, restore);
        return [found, await provideRoles(query, restore, found)] as const;
      });
      created = roles.names;
      const job = { ...restore, tools, task, scratch, database, access, createdRoles: roles.names };
      const loaded = await load(job);
      const kept = releaseOutcome(created, await dropScratches(context, tools, scratch, created));
      const result = { source: request.dump ?? source.path, database, table: null, created_roles: kept.names };
      return { ...result, ...loaded, notes: [...roles.notes, ...kept.notes, ...loaded.notes] };
    } catch (error) {
      await dropScratches(context, tools, scratch, created);
      throw error instanceof Refusal
        ? withRoleHint(error)
        : withRoleHint(new Refusal(DUMP_ERRORS.restoreFailed({ detail: reasonOf(error) })));
    }
  });
}

async function load(job: Job): Promise<Loaded> {
  const { tools, task, source, scratch, database } = job;
  const { table, as, owner: user } = job.request;
  if (user !== undefined) return tools.asTarget((target) => restoreOwned(target, { ...job, user }, task));
  await newScratch(job);
  task.progress({ phase: 'loading the dump' });
  const dump = await openDump(tools, source, await limitedRoles(job));
  if (table === undefined) return loadDatabase(job, dump);
  const notes: string[] = [];
  const settleTable = async (parts: readonly Relation[]): Promise<void> => {
    notes.push(...(await settle(job, parts)).notes);
  };
  return { ...(await loadTable(tools, dump, { scratch, database, table, as, settle: settleTable }, task)), notes };
}

/** The roles that this restore or an earlier one has created. */
function restoredRoles({ createdRoles, access }: Job): readonly string[] {
  return [...createdRoles, ...incompleteRoles(access.catalog)];
}

async function limitedRoles(job: Job): Promise<readonly string[]> {
  const names = [...restoredRoles(job), ...job.access.formerOwners];
  const rows = await job.tools.sql(undefined, (query) =>
    query('SELECT rolname FROM pg_roles WHERE rolname = ANY ($1::name[]) AND NOT rolsuper', [names]),
  );
  return rows.map(({ rolname }) => String(rolname));
}

/** Gives the owners of views the rights that those need, and then fills the materialized ones. Returns notes. */
async function completeViews(job: Job, { refresh }: OpenDump): Promise<readonly string[]> {
  const { tools, scratch, source } = job;
  await tools.sql(scratch, (query) =>
    grantLostPrivileges(query, scratch, source.stored?.roles ?? '', restoredRoles(job)),
  );
  if (refresh === undefined) return [];
  const { notes } = await settle(job);
  await refresh(scratch, '--jobs=2');
  return notes;
}

function newScratch({ tools, scratch, access, source }: Job): Promise<void> {
  return tools.sql(undefined, (query) => createScratch(query, scratch, access.owner, source.stored?.dumped.options));
}

async function loadDatabase(job: Job, dump: OpenDump): Promise<Loaded> {
  const { tools, task, source, request, scratch, database } = job;
  // A trial with the schema alone, so that a refusal does not come after hours of loading.
  if (dump.format === 'custom' && request.allow_administered !== true && hasAdministeredRoles(job.access)) {
    await dump.load(scratch, '--schema-only');
    await settle(job);
    await tools.sql(undefined, (query) => query(`DROP DATABASE ${scratch} WITH (FORCE)`));
    await newScratch(job);
  }
  await dump.load(scratch, '--jobs=2');
  const handedOver = await completeViews(job, dump);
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
  await tools.sql(undefined, (query) => query([...opening, rename].join('; ')));
  const closed =
    access.original?.connectionLimit === 0
      ? ['like its original, it has CONNECTION LIMIT 0; lift that with ALTER DATABASE']
      : [];
  const unknown = access.grants === undefined && owners.length === 0 ? [UNKNOWN_RIGHTS] : [];
  return {
    rows,
    notes: [
      ...(await restoreScheduler({ ...job, access }, dump)),
      ...owners,
      ...new Set([...handedOver, ...notes]),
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
  const [row] =
    await query(`SELECT bool_and(rolsuper AND relacl IS NULL) AS closed FROM pg_class c JOIN pg_roles r ON r.oid = relowner
    WHERE relkind = 'r' AND c.oid >= 16384 AND ${extensionOf('c')} IS NULL`);
  return row?.['closed'] === true
    ? ['only superusers can use its tables; for an application, restore it with --owner USER']
    : [];
}

/** Returns what the operator needs to know about it. */
async function restoreScheduler(job: Job, { scheduler }: OpenDump): Promise<readonly string[]> {
  const { tools, database, source, access } = job;
  if (scheduler === undefined) return [];
  try {
    const [row] = await tools.sql(undefined, (query) =>
      query("SELECT current_setting('cron.database_name', true) AS name"),
    );
    if (row?.['name'] !== database)
      return [
        `left out pg_cron and the schema cron with its jobs, because cron.database_name is not "${database}"`,
        ...scheduler.dependents.map((object) => `left out ${object}, which needs pg_cron`),
      ];
    // A file may be from another cluster, on which its jobs would act.
    const isOwn = source.stored !== undefined;
    const changes = isOwn
      ? access.formerOwners.map(
          (name) => `UPDATE cron.job SET username = ${literal(access.owner ?? name)} WHERE username = ${literal(name)}`,
        )
      : ['UPDATE cron.job SET active = false'];
    await loadScheduler(tools, scheduler.command, database, changes);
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
function withRoleHint(error: Refusal): Refusal {
  if (error.problem.code !== DUMP_ERRORS.restoreFailed.code) return error;
  const role = /role (".+?") does not exist/.exec(error.message)?.[1];
  return role === undefined ? error : new Refusal(DUMP_ERRORS.roleMissing({ role }));
}
