import { type CommandDefinition, withSession } from '../../ctl/command-definition.ts';
import type { RestoreFlags } from './cli/flags.ts';

const restoreCommand: CommandDefinition = (program, parts) => {
  program
    .command('restore [cluster]')
    .description('Restore the cluster to a point in time, or open that point in time for inspection')
    .option('--to-time <time>', 'target time, such as "2024-01-16 12:00:00", ISO 8601, or "10 minutes ago"')
    .option('--to-lsn <lsn>', 'target WAL position')
    .option('--to-name <name>', 'target restore point, as created by pg_create_restore_point')
    .option('--to-xid <xid>', 'target transaction')
    .option('--latest', 'replay all WAL')
    .option('--exclusive', 'stop just before the target instead of just after it')
    .option('--timeline <number>', 'timeline to follow; the default is the current one')
    .option(
      '--backup <label>',
      'label or name of the backup to start from, instead of the newest before the target; without a target, stop at its end',
    )
    .option('--repo <name>', 'use only the first or the second repository; the default is whichever has the target')
    .option('--repo-time <time>', 'read a bucket with versioning as it was at this time, before backups were deleted')
    .option('--from-cluster <name>', "restore another cluster's backup into this cluster")
    .option('--take-over-archive', 'confirm that the original cluster is lost, and continue its archive')
    .option('--from-basebackup <dir>', 'restore a backup made with pg_basebackup')
    .option('--wal-archive <dir>', 'directory with the WAL for --from-basebackup')
    .option(
      '--member <name>',
      'member that restores the data and becomes the leader; for an inspection, the member with the copy',
    )
    .option(
      '--overwrite <member>',
      'restore on this replica and delete its data first, if no disk has room for a second copy',
    )
    .option('--inspect', 'open the restored copy read-only on another port, and leave the cluster alone')
    .option('--port <port>', 'port for --inspect; the default is any free one')
    .option('--end-inspection', 'stop and delete the copy that --inspect opened')
    .option('--resume', 'continue an interrupted restore')
    .option('--undo', 'return to the data that the cluster had before the restore')
    .option('--dry-run', 'show the plan and stop')
    .option('--force', 'do not prompt')
    .option('--json', 'print the plan and the result as a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RestoreFlags) => {
        const { restore } = await import('./cli/restore.ts');
        return restore(cluster, flags, session);
      }),
    );
};

export const RESTORE_COMMANDS: readonly CommandDefinition[] = [restoreCommand];
