// Loads a dump as the superuser, with the dump's owners and grants.
import { shellCommand } from '../../system/shell-quote.ts';
import { roleNamed } from '../admin/roles/catalog.ts';
import { except } from '../import/load/archive.ts';
import type { Load } from '../import/load/run.ts';
import { psql } from '../import/load/statements.ts';
import { loadSettings, UNUSED_DATABASE } from '../import/staging/staging.ts';
import type { Client, LoadTarget } from '../import/target.ts';
import type { Access, Restore } from './access.ts';
import { JOBS, loadArchive, type Loaded, type OpenDump } from './load.ts';
import { isOfLookup } from './old-lookup.ts';
import { SCHEDULER_OBJECTS, schedulerEntries, scriptFilter } from './scheduler.ts';
import { runScript, runTransaction, textOf } from './script.ts';
import { type CarriedSettings, copySettings } from './settings.ts';
import type { Task, Tools } from './tools.ts';

export interface Job extends Restore {
  readonly tools: Tools;
  readonly target: LoadTarget;
  readonly task: Task;
  readonly dump: OpenDump;
  readonly scratch: string;
  /** The new database, or the one that gets the table. */
  readonly database: string;
  /** From before the load. */
  readonly access: Access;
  readonly createdRoles: readonly string[];
  /** The roles that may lack rights that they had when the dump was taken. */
  readonly limitedRoles: readonly string[];
}

const SUPERUSER_ONLY = /^(EVENT TRIGGER|FOREIGN DATA WRAPPER) /;

export function superuserClient(
  { tools, dump }: Pick<Job, 'tools' | 'dump'>,
  database: string,
  more: Readonly<Record<string, string>> = {},
): Client {
  return tools.client(database, { ...loadSettings(dump.server.version), lc_monetary: monetaryOf(dump), ...more });
}

export function monetaryOf({ settings, server }: OpenDump): string {
  return settings.monetary ?? server.monetary;
}

/** Everything in an archive except pg_cron and PgBouncer's lookup function. */
export function scratchLoad(job: Job): Load {
  const { target, scratch, dump, limitedRoles } = job;
  return {
    target,
    path: dump.path,
    entries: except(dump.entries, schedulerEntries(dump.entries).all, dump.entries.filter(isOfLookup)),
    database: scratch,
    client: superuserClient(job, scratch, UNUSED_DATABASE),
    // Subscriptions would keep the scratch database from being dropped, and belong to the original.
    options: ['--no-subscriptions'],
    jobs: JOBS,
    isOwnerless: ({ text }) => SUPERUSER_ONLY.test(text) && limitedRoles.some((name) => text.endsWith(` ${name}`)),
  };
}

export function settingsOf({ dump, access, createdRoles }: Job): CarriedSettings {
  return copySettings(dump.settings, (role) => {
    if (access.formerOwners.includes(role)) return access.owner;
    return createdRoles.includes(role) ? role : roleNamed(access.catalog, role)?.name;
  });
}

export async function loadScratch(job: Job): Promise<Loaded> {
  const { target, source, scratch, dump } = job;
  if (source.format === 'custom') return loadArchive(scratchLoad(job), dump, settingsOf(job));
  // A script that somebody wrote may rely on its triggers.
  const client = superuserClient(job, scratch, source.isDump === true ? UNUSED_DATABASE : {});
  return {
    views: await runScript({ target, database: scratch }, source, psql(target, client)),
    notes: [],
    unfinished: [],
  };
}

/** `changes` run in the same transaction, so that pg_cron never sees the jobs without them. */
export async function loadScheduler(job: Job, changes: readonly string[]): Promise<void> {
  const { target, tools, source, dump, database } = job;
  const list = await tools.write(
    'scheduler',
    schedulerEntries(dump.entries)
      .all.map(({ id }) => `${id}\n`)
      .join(''),
  );
  const pipeline =
    source.format === 'custom'
      ? [[target.program('pg_restore'), '--file=-', `--use-list=${list}`, source.path]]
      : [textOf(source).words, scriptFilter('only', [SCHEDULER_OBJECTS])];
  await runTransaction(target, superuserClient(job, database, { session_replication_role: 'replica' }), [
    pipeline.map((words) => shellCommand(...words)).join(' | '),
    shellCommand('printf', '%s;\\n', 'SET client_encoding = UTF8', ...changes),
  ]);
}
