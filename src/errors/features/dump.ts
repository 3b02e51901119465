import { defineError } from '../problem.ts';

export const DUMP_ERRORS = {
  notConfigured: defineError({
    code: 'KN0301',
    message: 'no directory for dumps is configured',
    hint: 'run "kornakctl edit-config --set kornak.dump.path=DIR"',
  }),
  usage: defineError({
    code: 'KN0302',
    message: 'invalid dump request: {reason}',
    hint: 'see "kornakctl dump restore --help" or "kornakctl dump create --help"',
  }),
  noPrimary: defineError({
    code: 'KN0303',
    message: 'cluster {cluster} has no running primary',
    hint: 'run "kornakctl explain" to see why',
  }),
  busy: defineError({
    code: 'KN0304',
    message: 'another dump {activity} is running: {other}',
    hint: 'wait until it has ended; after a crash, its record expires within a minute',
  }),
  directoryUnusable: defineError({
    code: 'KN0305',
    message: 'cannot use {dir} for dumps on {member}: {detail}',
    hint: 'check that the directory is mounted, has free space, and is writable by the PostgreSQL account',
  }),
  noDatabase: defineError({
    code: 'KN0306',
    message: 'database "{database}" does not exist',
    hint: 'check the name; a table is restored into the database that --database names',
  }),
  dumpFailed: defineError({
    code: 'KN0307',
    message: 'could not dump {what}: {detail}',
    hint: 'fix the cause and run "kornakctl dump create"; the earlier dumps are unchanged',
  }),
  noSpace: defineError({
    code: 'KN0308',
    message: 'a dump needs about {needed} in {dir}, but only {free} is free',
    hint: 'free some space, or delete an old dump and lower kornak.dump.retention; the earlier dumps are unchanged',
  }),
  diskFilling: defineError({
    code: 'KN0309',
    message: 'stopped {program} before it filled the disk: only {free} is free in {dir}',
    hint: 'free some space and try again; no database and no earlier dump was changed',
  }),
  noDump: defineError({
    code: 'KN0310',
    message: 'no running member has {what}',
    hint: 'run "kornakctl dump list" to see the dumps',
  }),
  newestUnknown: defineError({
    code: 'KN0327',
    message: 'the newest dump is unknown, because the primary {member} did not list its dumps',
    hint: 'repeat the command, or choose a dump from "kornakctl dump list" with --dump',
  }),
  databaseNeeded: defineError({
    code: 'KN0311',
    message: 'the dumps have several databases: {databases}',
    hint: 'choose one with --database',
  }),
  nameTaken: defineError({
    code: 'KN0312',
    message: '{kind} "{name}" already exists',
    hint: 'choose another name with --as, or rename the existing one; a restore never overwrites',
  }),
  fileUnusable: defineError({
    code: 'KN0313',
    message: 'cannot restore {file} on {member}: {reason}',
    hint: 'name a complete dump of one database that the PostgreSQL account can read; choose its host with --member',
  }),
  noTable: defineError({
    code: 'KN0314',
    message: 'the dump has no table {table}',
    hint: 'write it as SCHEMA.TABLE, or choose an older dump with --dump',
  }),
  restoreFailed: defineError({
    code: 'KN0315',
    message: 'could not restore the dump: {detail}',
    hint: 'no database or table was changed; fix the cause that the message names, or restore the tables that you need with --table',
  }),
  fromNewerVersion: defineError({
    code: 'KN0339',
    message: "the dump was written by a newer pg_dump than this cluster's PostgreSQL: {detail}",
    hint: 'no database or table was changed; restore it into a cluster with that major version, or upgrade this one. If the source is no newer than this cluster, dump it again with the pg_dump of its own version',
  }),
  roleMissing: defineError({
    code: 'KN0316',
    message: 'the dump refers to role {role}, which does not exist',
    hint: 'for a dump that Kornak took, add --roles, which revives no login in the cluster that took it; for a file, create the role, or replace its owners with --owner USER',
  }),
  schedulerFailed: defineError({
    code: 'KN0317',
    message: 'database "{database}" was restored, but pg_cron and its jobs were not: {detail}',
    hint: 'run CREATE EXTENSION pg_cron there and schedule the jobs again, or fix the cause, drop the database and repeat the restore',
  }),
  administered: defineError({
    code: 'KN0318',
    message: 'the data would be open to roles that another user administers: {roles}',
    hint: 'that user can act as these roles; if it may have the data, add --allow-administered, or else rename or drop the roles',
  }),
  incomplete: defineError({
    code: 'KN0319',
    message: '{outcome}, but these indexes or materialized views are incomplete:{objects}',
    hint: 'the rows, constraints and rights are loaded, so do not repeat the command; fix each cause, and run these statements in that database, with the search_path of the application',
  }),
  doubtful: defineError({
    code: 'KN0322',
    message: "{outcome}, but some values may differ from the original's:{objects}",
    hint: 'the data is restored, so do not repeat the command; check those objects before you use it; to avoid a guess in later dumps, give the function SET search_path in the original',
  }),
  outcomeUnknown: defineError({
    code: 'KN0321',
    message: '{what} may or may not have been restored: {detail}',
    hint: 'look at it with "kornakctl psql" before you use it or repeat the command; it has either all of the restored data or none',
  }),
  noTableAtTarget: defineError({
    code: 'KN0328',
    message: 'at {target}, there was no {what}',
    hint: 'nothing was changed; if it was already dropped then, choose an earlier target; write a table outside the schema public as SCHEMA.TABLE',
  }),
  tablesFailed: defineError({
    code: 'KN0329',
    message: 'could not restore the tables: {detail}',
    hint: 'nothing was changed; fix the cause, and run the command again; add --table for another dropped table that the message names, or --exclude-object for a view or key that no longer fits; --as restores only the rows, under another name',
  }),
  keysNotValid: defineError({
    code: 'KN0330',
    message: '{outcome}, but could not complete these:{objects}',
    hint: 'the tables are restored, so do not repeat the command; fix each cause (for a foreign key, add the rows that it misses, or correct those that refer to them), and run these statements in that database',
  }),
  noSchema: defineError({
    code: 'KN0331',
    message: 'database "{database}" has no schema "{name}"',
    hint: 'check the name; if the schema was dropped, first create it, and the types and functions that the table needs',
  }),
  noSpaceForTables: defineError({
    code: 'KN0332',
    message: 'the tables need about {needed} in {dir}, but only {free} is free beside the temporary copy',
    hint: 'nothing was changed; free some space, restore fewer tables at once, or choose a member with a larger disk with --member',
  }),
  ownerGone: defineError({
    code: 'KN0333',
    message: 'role "{role}" owned a table or a view at the target, but has been dropped since',
    hint: 'nothing was changed; create a role with that name, which needs no login, and run the command again',
  }),
  notExcludable: defineError({
    code: 'KN0325',
    message: 'cannot exclude {name}: {reason}',
    hint: "no database or table was changed; write the name as in 'table public.logs' or 'trigger hook on public.people'",
  }),
  unusableMask: defineError({
    code: 'KN0323',
    message: 'cannot use the mask {file}: {reason}',
    hint: 'nothing was restored; correct the file, and run the command again',
  }),
  maskFailed: defineError({
    code: 'KN0324',
    message: 'the statement at line {line} of the mask {file} failed: {detail}',
    hint: 'the new copy was discarded, and an earlier one is unchanged; correct the file, and run the command again',
  }),
  maskNeeded: defineError({
    code: 'KN0326',
    message: 'database "{database}" is a masked copy, and this refresh would give its users unmasked data',
    hint: 'no database was changed; add --mask FILE, or --no-mask if its users may see all data of the original',
  }),
  notReplaceable: defineError({
    code: 'KN0320',
    message: 'cannot replace database "{database}": {reason}',
    hint: 'no database was changed; check --database, --as and --owner; for a copy that Kornak 0.9 made, see "Refresh a staging copy" in the manual',
  }),
};
