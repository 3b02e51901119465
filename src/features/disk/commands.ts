import { type CommandDefinition, type GlobalOptions, withSession } from '../../ctl/command-definition.ts';
import { addPlanOptions, type PlanFlags } from '../../ctl/plan-options.ts';

const releaseCommand: CommandDefinition = (program, parts) => {
  addPlanOptions(program.command('release-reserve [cluster]'))
    .description('Release the reserved disk space on every member, also while etcd and PostgreSQL are down')
    .option('--local', "release only this machine's reserve")
    .option('--json', 'print a JSON object; with a cluster file, one for each node')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: PlanFlags) => {
        const { configFile } = program.opts<GlobalOptions>();
        return (await import('./cli/release.ts')).releaseReserve(cluster, { ...flags, configFile }, session);
      }),
    );
};

export const DISK_COMMANDS: readonly CommandDefinition[] = [releaseCommand];
