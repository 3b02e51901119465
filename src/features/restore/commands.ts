import { TAKEN_ARCHIVE } from '../../ctl/cautions.ts';
import { command, type FlagsOf } from '../../ctl/command-definition.ts';
import { PLAN_OPTIONS, repeated } from '../../ctl/shared-options.ts';

export const restoreCommand = command('restore [cluster]', {
  group: 'Back up and restore',
  summary: 'Bring back a table, or the whole cluster, from an earlier time',
  description: 'Restore tables or the whole cluster to a point in time, or open that point in time for inspection',
  caution: {
    loss: `Without --table or --inspect, a restore stops the cluster, and discards every commit after the
      target. ${TAKEN_ARCHIVE}`,
    wayBack: `--undo brings the old data back, and discards the commits made since the restore. After --overwrite
      there is no old copy: restore again from the backups, with --timeline for a later target.`,
  },
  examples: [
    '--table orders --database shop --to-time "10 minutes ago"',
    '--to-time "yesterday 17:30" --dry-run',
    '--undo',
  ],
  similar: ['recover', 'setup recover', 'dump restore'],
  page: 'docs/backup/restore.md',
  placement: 'changes',
  options: {
    '--table <name>': repeated('bring back only this table, such as public.orders, while the cluster keeps running'),
    '--database <name>': 'with --table: the database that had the table',
    '--as <name>': repeated('with --table: name of the copy beside the table, instead of NAME_restored_TIME'),
    '--exclude-object <name>': repeated('with --table: leave out this view or key, such as "view public.totals"'),
    '--to-time <time>': 'target time, such as "2024-01-16 12:00:00", ISO 8601, or "10 minutes ago"',
    '--to-lsn <lsn>': 'target WAL position',
    '--to-name <name>': 'target restore point, as created by pg_create_restore_point',
    '--to-xid <xid>': 'target transaction',
    '--latest': 'replay all WAL',
    '--exclusive': 'stop just before the target instead of just after it',
    '--timeline <number>': 'timeline to follow; the default is the current one',
    '--backup <label>':
      'label or name of the backup to start from, instead of the newest before the target; without a target, stop at its end',
    '--repo <name>': 'use only the first or the second repository; the default is whichever has the target',
    '--repo-time <time>': 'read a bucket with versioning as it was at this time, before backups were deleted',
    '--from-cluster <name>': "restore another cluster's backup into this cluster",
    '--take-over-archive': 'confirm that the original cluster is lost, and continue its archive',
    '--accept-archive-end':
      'with --from-cluster and --latest: restore what is archived, although the running original may have later commits',
    '--from-basebackup <dir>': { help: 'restore a backup made with pg_basebackup', path: 'onMember' },
    '--wal-archive <dir>': { help: 'directory with the WAL for --from-basebackup', path: 'onMember' },
    '-m, --member <name>':
      'member that restores the data and becomes the leader; with --inspect or --table, the member with the copy',
    '--overwrite <member>': 'restore on this replica and delete its data first, if no disk has room for a second copy',
    '--revive <role>': repeated('give this role the login, password and access that it had at the target'),
    '--inspect': 'open the restored copy read-only on another port, and leave the cluster alone',
    '--port <port>': 'port for --inspect; the default is any free one',
    '--end-inspection': 'stop and delete the copy that --inspect opened',
    '--resume': 'continue an interrupted restore',
    '--undo': 'return to the data that the cluster had before the restore',
    ...PLAN_OPTIONS,
    '--json': 'print the plan and the result as a JSON object',
  },
}).run(async ({ cluster, ...flags }, session) => (await import('./cli/restore.ts')).restore(cluster, flags, session));

export type RestoreFlags = FlagsOf<typeof restoreCommand>;
