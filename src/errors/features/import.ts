import { defineError } from '../problem.ts';

export const IMPORT_ERRORS = {
  usage: defineError({
    code: 'KN0350',
    message: 'invalid import request: {reason}',
    hint: 'see "kornakctl import --help"',
  }),
  invalidUrl: defineError({
    code: 'KN0351',
    message: "the source's URL is invalid: {reason}",
    hint: 'write it as postgres://USER@HOST:PORT/DATABASE?sslmode=require, with special characters percent-encoded',
  }),
  unreachable: defineError({
    code: 'KN0352',
    message: 'cannot connect to the source {source}: {detail}',
    hint: "check the host, the port and sslmode, and let every node through the source's firewall; use its direct address, not a pooler's",
  }),
  loginRefused: defineError({
    code: 'KN0353',
    message: 'the source {source} refused the login: {detail}',
    hint: "check the user, the password and the database's name, and that the source accepts this node's address",
  }),
  newerSource: defineError({
    code: 'KN0354',
    message: 'the source runs PostgreSQL {source}, which is newer than version {target} of this cluster',
    hint: 'run "kornakctl upgrade --to {source}" first, or install the cluster with postgresql.version: {source}',
  }),
  unreadable: defineError({
    code: 'KN0355',
    message: 'user "{user}" cannot read all of the source: {objects}',
    hint: 'connect as their owner, grant SELECT on them, or leave them out with --exclude-object or --exclude-schema',
  }),
  rowsHidden: defineError({
    code: 'KN0356',
    message: 'row security would hide rows from user "{user}" in: {tables}',
    hint: 'connect as a user with BYPASSRLS, or as the owner of tables that do not have FORCE ROW LEVEL SECURITY',
  }),
  policyRoles: defineError({
    code: 'KN0357',
    message: 'row security policies name roles that this cluster lacks: {roles}',
    hint: 'add each as a user, or run CREATE ROLE NAME NOLOGIN and grant it to the users that its policies are for',
  }),
  rowSecurityLifted: defineError({
    code: 'KN0398',
    message:
      'row security limits these through their owners, and would not limit the new owner in the same way: {objects}',
    hint: 'at the source, give each view security_invoker = true (PostgreSQL 15 and later), or give its tables FORCE ROW LEVEL SECURITY and policies that name no owner; or use --exclude-object; if their users may reach all rows, add --lift-row-security',
  }),
  notEmpty: defineError({
    code: 'KN0358',
    message: 'database "{database}" is not empty: it has {objects}',
    hint: 'choose another name, or rename that database; nothing is overwritten',
  }),
  extensionsMissing: defineError({
    code: 'KN0359',
    message: '{member} lacks these extensions: {extensions}',
    hint: 'add the lines in the plan to the cluster file and run "kornakctl setup apply FILE", or use --exclude-extension',
  }),
  localeMissing: defineError({
    code: 'KN0360',
    message: '{member} lacks the locale {locale}, which decides how text is sorted',
    hint: 'add the lines in the plan to the cluster file and run "kornakctl setup apply FILE", or accept another order with --locale C.UTF-8',
  }),
  noSpace: defineError({
    code: 'KN0361',
    message: 'the import needs about {needed} in {dir} on {member}, but only {free} is free',
    hint: 'enlarge the disk, or leave out data with --exclude-schema',
  }),
  diskFilling: defineError({
    code: 'KN0362',
    message: 'stopped the import before it filled a disk: only {free} is free in {dir}',
    hint: "enlarge the disk and run the command again; the source's data is unchanged",
  }),
  nodeUnchecked: defineError({
    code: 'KN0363',
    message: 'cannot check {member}: {detail}',
    hint: 'every member must run Kornak, and its PostgreSQL must be up; run "kornakctl doctor"',
  }),
  unsupported: defineError({
    code: 'KN0364',
    message: 'cannot import {what}',
    hint: 'leave it out with --exclude-object, --exclude-schema or --exclude-extension, or adopt the server with "kornakctl setup init --from HOST"',
  }),
  cannotFollow: defineError({
    code: 'KN0365',
    message: 'cannot follow the source: {reason}',
    hint: '{remedy}, or stop the application and import without --follow',
  }),
  failed: defineError({
    code: 'KN0366',
    message: 'the import failed: {detail}',
    hint: "fix the cause and run the command again; the source's data is unchanged",
  }),
  differs: defineError({
    code: 'KN0367',
    message: 'the copy differs from the source: {tables}',
    hint: 'do not use the copy; run "kornakctl import --abort" if it follows the source, and import again',
  }),
  outdated: defineError({
    code: 'KN0389',
    message: 'database "{database}" was imported, but may lack commits, because {reason}',
    hint: 'the copy is kept, but do not move the application to it; stop every writer at the source, run "kornakctl psql -c {drop}", import again, and restore the access of its users with "kornakctl user access". For a rehearsal, add --allow-writes',
  }),
  generatedDiffers: defineError({
    code: 'KN0382',
    message: 'these generated columns have other values here than at the source: {columns}',
    hint: 'the copy computes them again; if their function relies on the search path, give it SET search_path at the source, and import again; if the values at the source are outdated, or a newer PostgreSQL computes others, accept the new ones with {options}',
  }),
  schemaChanged: defineError({
    code: 'KN0368',
    message: "the source's schema has changed since the import began: {objects}",
    hint: 'undo the change, or run "kornakctl import --abort" and import again while no migration runs',
  }),
  wrongPhase: defineError({
    code: 'KN0369',
    message: 'the import of "{database}" {state}',
    hint: 'run "kornakctl import" to see its state and the next step',
  }),
  notCaughtUp: defineError({
    code: 'KN0370',
    message: 'the import of "{database}" has not caught up with the source: {reason}',
    hint: 'run "kornakctl import" to see how far behind it is; errors of the subscription are in PostgreSQL\'s log on the primary',
  }),
  stillWriting: defineError({
    code: 'KN0371',
    message: 'cannot stop the writes at the source: {reason}',
    hint: 'stop those clients and jobs, or grant the right that is named, and run the command again; the copy is kept',
  }),
  leftReadOnly: defineError({
    code: 'KN0372',
    message: 'the finish was interrupted, and the source may still be read-only and refuse logins: {detail}',
    hint: 'run "kornakctl import --finish" again, or "kornakctl import --abort" to stay with the source',
  }),
  lateWrites: defineError({
    code: 'KN0373',
    message: 'this cluster may lack writes that the source accepted after the finish: {changes}',
    hint: 'stop the client that made them and copy what you need, then add --discard-late-writes',
  }),
  noStandby: defineError({
    code: 'KN0374',
    message: 'no standby has confirmed the imported data of "{database}"',
    hint: 'run "kornakctl doctor", and "kornakctl import --finish" once a standby streams; do not move the application yet',
  }),
  loaderRefused: defineError({
    code: 'KN0375',
    message: 'the temporary user that loads the data cannot log in to the primary: {detail}',
    hint: 'allow password logins from the node itself in pg_hba, as with "local all all scram-sha-256"',
  }),
  declined: defineError({
    code: 'KN0376',
    message: 'the import command was not confirmed',
    hint: 'nothing was changed; answer y, or add --force',
  }),
  tableBusy: defineError({
    code: 'KN0377',
    message:
      'cannot compare {table}: a long transaction or a vacuum at the source holds a lock on it, or its changes arrive too slowly',
    hint: 'run the command again when the source is less busy',
  }),
  slotInUse: defineError({
    code: 'KN0378',
    message: 'another server is reading the slot {slot} at the source',
    hint: 'after a failover, try again in a minute; if this cluster is a restored copy, use --abort --without-source',
  }),
  notCopied: defineError({
    code: 'KN0379',
    message:
      'the source has data that the import does not copy, because it belongs to an extension or the provider: {objects}',
    hint: 'move that data yourself if you need it, and add: {options}',
  }),
  viewEmptied: defineError({
    code: 'KN0380',
    message: 'materialized views have rows at the source, but none after their refresh here: {views}',
    hint: 'check whether they depend on the time, a role or data that was left out; if they may be empty, add: {options}',
  }),
  pooled: defineError({
    code: 'KN0381',
    message:
      "the source {source} is a connection pooler, where the import's settings would reach the application's sessions",
    hint: "use the database's direct address; nothing was changed",
  }),
  objectsFail: defineError({
    code: 'KN0390',
    message: 'these objects cannot be imported, so no row was copied:{objects}',
    hint: "change each at the source, or leave it out with --exclude-object 'NAME', where NAME is the text before its colon",
  }),
  notExcludable: defineError({
    code: 'KN0391',
    message: 'cannot exclude {names}: the source has no single object of that name that can be left out',
    hint: "write it as in 'table public.logs' or 'trigger hook on public.people'; columns, checks and primary keys go only with their table",
  }),
  partitionsChanged: defineError({
    code: 'KN0392',
    message: 'the source has just added or dropped partitions: {tables}',
    hint: 'run the command again, which takes them into account',
  }),
  outdatedRelease: defineError({
    code: 'KN0393',
    message: "this cluster's PostgreSQL does not know the source's internal option {option}, so no row was copied",
    hint: 'install the latest minor release of PostgreSQL on every member, for example with "kornakctl setup update", and import again',
  }),
};
