import { defineError } from '../problem.ts';

export const UPGRADE_ERRORS = {
  usage: defineError({
    code: 'KN0270',
    message: 'invalid upgrade request: {reason}',
    hint: 'see "kornakctl upgrade --help"',
  }),
  refused: defineError({
    code: 'KN0271',
    message: 'the cluster cannot be upgraded, and nothing was changed:{problems}',
    hint: 'fix these problems, and run the command again',
  }),
  notConfirmed: defineError({
    code: 'KN0272',
    message: 'the request was not confirmed, and nothing was changed',
    hint: 'answer "y", or use --force to skip the question',
  }),
  notReady: defineError({
    code: 'KN0273',
    message: 'the cluster is not ready for this: {reason}',
    hint: '{remedy}',
    advice: 'correct it, and check again with --dry-run',
  }),
  programs: defineError({
    code: 'KN0274',
    message: '{member} has no usable programs of PostgreSQL {version}: {reason}',
    hint: 'install the same release on every member, as with "apt-get install postgresql-{version}", or name its directory with --bin-dir',
  }),
  settings: defineError({
    code: 'KN0275',
    message: 'PostgreSQL {version} does not accept the settings of {member}: {detail}',
    hint: 'install the library for the new version, or change the setting where it is made: with "kornakctl edit-config", ALTER SYSTEM, or in the file',
  }),
  extensions: defineError({
    code: 'KN0276',
    message: 'PostgreSQL {version} on {member} lacks {missing}',
    hint: 'install the packages or locales for the new version, copy the files from the old one, or drop what uses them',
  }),
  layout: defineError({
    code: 'KN0277',
    message: 'the files of {member} cannot be upgraded in place: {reason}',
    hint: '{remedy}',
    advice: 'correct the directories on that member, and check again with --dry-run',
  }),
  pgUpgrade: defineError({
    code: 'KN0278',
    message: '{program} failed: {detail}',
    hint: 'fix what it reports; its logs are in {log} on {member}',
  }),
  backup: defineError({
    code: 'KN0279',
    message: 'the backups do not protect this upgrade: {reason}',
    hint: 'see "kornakctl backup status", and take a backup',
  }),
  subscriptions: defineError({
    code: 'KN0280',
    message: 'pg_upgrade from PostgreSQL {version} loses the position of these subscriptions: {names}',
    hint: 'drop them, or use --disable-subscriptions and resynchronize them afterwards',
  }),
  slot: defineError({
    code: 'KN0281',
    message: 'the consumer of logical slot {slot} would miss changes: {reason}',
    hint: 'let the consumer catch up on the primary and stop the clients that bypass PgBouncer, or drop the slot',
  }),
  step: defineError({
    code: 'KN0282',
    message: 'a step of the upgrade failed on {member}: {detail}',
    hint: "see that agent's log",
  }),
  rolledBack: defineError({
    code: 'KN0283',
    message: 'the upgrade was rolled back, and the cluster keeps PostgreSQL {version} and all of its data: {reason}',
    hint: '{remedy}',
    advice: 'correct it, and try --rehearse before you upgrade again',
  }),
  interrupted: defineError({
    code: 'KN0284',
    message: 'the upgrade was interrupted on {member}: {detail}',
    hint: 'the members complete it or roll it back by themselves; run "kornakctl upgrade --resume" to wait for the outcome',
  }),
  nothingTo: defineError({
    code: 'KN0285',
    message: 'there is nothing to {action}: {reason}',
    hint: 'see "kornakctl operations" and "kornakctl list"',
  }),
  transfer: defineError({
    code: 'KN0286',
    message: 'the upgraded files could not be transferred: {detail}',
    hint: "check that the replica streams without delay, and that it can reach the primary's REST API",
  }),
  notStarted: defineError({
    code: 'KN0287',
    message: 'the cluster has the data of PostgreSQL {version}, but no primary is running yet',
    hint: 'run "kornakctl explain" to see why, and then "kornakctl upgrade --resume"',
  }),
  access: defineError({
    code: 'KN0288',
    message: 'PostgreSQL {version} cannot use a configuration file or certificate of {member}: {detail}',
    hint: 'change it so that both versions accept it: in pg_hba or pg_ident of the configuration, or else in the file itself',
  }),
  ownArchive: defineError({
    code: 'KN0289',
    message: 'the restore_command of {member} would keep an upgraded replica from starting: {reason}',
    hint: 'give each major version its own archive, as with "/archive/$(cat PG_VERSION)/%f" in archive_command and restore_command, or remove restore_command until the new version has its own archive',
  }),
  longReindex: defineError({
    code: 'KN0290',
    message:
      'with the rebuild of the affected indexes, the cluster would stop for roughly {stop}, which is more than {limit}',
    hint: 'accept that stop with --reindex-first, or accept wrong answers from those indexes until they are rebuilt with --reindex-later. Either option with --dry-run lists them',
  }),
  noRoomToReindex: defineError({
    code: 'KN0291',
    message: '{dir} on {member} has {free} free, and rebuilding the affected indexes before the start needs {needed}',
    hint: 'free some space, or accept wrong answers from those indexes until they are rebuilt with --reindex-later',
  }),
  staleObjects: defineError({
    code: 'KN0292',
    message: 'the upgrade cannot rebuild these objects, so they may give wrong answers on the new version:{objects}',
    hint: 'add --accept-stale, and after the upgrade do what each line says. Or drop the objects first',
  }),
  unfinished: defineError({
    code: 'KN0293',
    message: 'the cluster runs PostgreSQL {version}, but these steps of the upgrade failed: {steps}',
    hint: 'do what the result says. Then run "kornakctl upgrade --resume", which checks the indexes again, and rebuilds those that need no lock',
  }),
  declinedInSetup: defineError({
    code: 'KN0294',
    message:
      'the upgrade was not confirmed. The packages of PostgreSQL {version} stay installed, and the cluster is unchanged',
    hint: 'apply the file again when you are ready, or set postgresql.version back',
  }),
};
