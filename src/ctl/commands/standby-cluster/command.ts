import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';

interface DemoteFlags {
  readonly dryRun?: boolean;
  readonly host?: string;
  readonly port?: string;
  readonly restoreCommand?: string;
  readonly primarySlotName?: string;
  readonly force?: boolean;
}

interface PromoteFlags {
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly requireSourceStopped?: boolean;
  readonly takeOverArchive?: boolean;
}

export const demoteClusterCommand: CommandDefinition = (program, parts) => {
  program
    .command('demote-cluster [cluster]')
    .description('Convert the cluster to a standby cluster')
    .option('--host <host>', 'host of the remote primary, or a comma-separated list')
    .option('--port <port>', 'port of the remote primary')
    .option('--restore-command <command>', 'command that fetches WAL from the archive of the remote cluster')
    .option('--primary-slot-name <slot>', 'replication slot on the remote primary; you must create it')
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: DemoteFlags) => {
        const { demoteCluster } = await import('./standby-cluster.ts');
        const { host, port, restoreCommand, primarySlotName, force } = flags;
        const target = { host, port, restoreCommand, primarySlotName };
        return demoteCluster({ cluster, isForced: force === true, isDryRun: flags.dryRun, target }, session);
      }),
    );
};

export const promoteClusterCommand: CommandDefinition = (program, parts) => {
  program
    .command('promote-cluster [cluster]')
    .description('Promote a standby cluster so that it accepts writes')
    .option('--require-source-stopped', 'refuse unless the source is confirmed to be stopped or a standby')
    .option('--take-over-archive', "archive into the source's backup stanza from now on, and expire its backups")
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: PromoteFlags) => {
        const { promoteCluster } = await import('./standby-cluster.ts');
        const requiresSourceStopped = flags.requireSourceStopped === true;
        const takesOverArchive = flags.takeOverArchive === true;
        return promoteCluster(
          { cluster, isForced: flags.force === true, isDryRun: flags.dryRun, requiresSourceStopped, takesOverArchive },
          session,
        );
      }),
    );
};
