import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';

interface ReinitFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly fromLeader?: boolean;
  readonly removeData?: boolean;
  readonly wait?: boolean;
  readonly timeout?: string;
}

export const reinitCommand: CommandDefinition = (program, parts) => {
  program
    .command('reinit <cluster> [members...]')
    .description('Reinitialize replicas; their old data directories are moved aside')
    .addOption(dryRunOption())
    .option('--force', 'do not prompt, and cancel any operation in progress on the member')
    .option('--from-leader', 'copy from the leader even if another member is tagged clonefrom')
    .option('--remove-data', 'delete the old data instead of moving it aside, for a disk without room for both')
    .option('--wait', 'wait until the copies are complete')
    .addOption(
      new Option('--timeout <time>', 'stop waiting after this time (default: 24h); implies --wait').implies({
        wait: true,
      }),
    )
    .action(
      withSession(program, parts, async (session, cluster: string, members: string[], flags: ReinitFlags) => {
        const { reinit } = await import('./reinit.ts');
        const [isForced, fromLeader, waits] = [flags.force === true, flags.fromLeader === true, flags.wait === true];
        return reinit(
          {
            cluster,
            members,
            isForced,
            fromLeader,
            waits,
            timeout: flags.timeout,
            isDryRun: flags.dryRun,
            removesData: flags.removeData,
          },
          session,
        );
      }),
    );
};
