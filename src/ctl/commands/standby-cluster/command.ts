import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface DemoteFlags {
  readonly host?: string;
  readonly port?: string;
  readonly restoreCommand?: string;
  readonly primarySlotName?: string;
  readonly force?: boolean;
}

export const demoteClusterCommand: CommandDefinition = (program, parts) => {
  program
    .command('demote-cluster [cluster]')
    .description('Have a whole cluster follow another one')
    .option('--host <host>', 'host of the other cluster; several with commas between')
    .option('--port <port>', 'port there')
    .option('--restore-command <command>', 'how WAL of the other cluster is fetched from its archive')
    .option('--primary-slot-name <slot>', 'slot there, which nobody makes by itself')
    .option('--force', 'ask nothing')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: DemoteFlags) => {
        const { demoteCluster } = await import('./standby-cluster.ts');
        const { host, port, restoreCommand, primarySlotName, force } = flags;
        const target = { host, port, restoreCommand, primarySlotName };
        return demoteCluster({ cluster, isForced: force === true, target }, session);
      }),
    );
};

export const promoteClusterCommand: CommandDefinition = (program, parts) => {
  program
    .command('promote-cluster [cluster]')
    .description('Have a cluster that follows another one go on by itself')
    .option('--force', 'ask nothing')
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string | undefined, { force }: { readonly force?: boolean }) => {
          const { promoteCluster } = await import('./standby-cluster.ts');
          return promoteCluster({ cluster, isForced: force === true }, session);
        },
      ),
    );
};
