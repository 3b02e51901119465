import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import type { AcceptGapFlags } from './accept-gap.ts';

export const acceptGapCommand: CommandDefinition = (program, parts) => {
  program
    .command('accept-gap [cluster]')
    .description('Accept that the consumer of a logical slot may have missed changes, and end the alert')
    .requiredOption('--slot <name>', 'the logical slot')
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: AcceptGapFlags) => {
        const { acceptGap } = await import('./accept-gap.ts');
        return acceptGap(cluster, flags, session);
      }),
    );
};
