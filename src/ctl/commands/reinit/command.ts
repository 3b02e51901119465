import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface ReinitFlags {
  readonly force?: boolean;
  readonly fromLeader?: boolean;
  readonly wait?: boolean;
}

export const reinitCommand: CommandDefinition = (program, parts) => {
  program
    .command('reinit <cluster> [members...]')
    .description('Have replicas cloned anew; their data are moved aside')
    .option('--force', 'ask nothing, and cancel what is under way there')
    .option('--from-leader', 'copy from the leader, whoever else offers itself')
    .option('--wait', 'until the copies are there')
    .action(
      withSession(program, parts, async (session, cluster: string, members: string[], flags: ReinitFlags) => {
        const { reinit } = await import('./reinit.ts');
        const [isForced, fromLeader, waits] = [flags.force === true, flags.fromLeader === true, flags.wait === true];
        return reinit({ cluster, members, isForced, fromLeader, waits }, session);
      }),
    );
};
