import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { Format } from '../../output/format.ts';
import { dryRunOption, type PlanFlags } from '../../plan-options.ts';
import { formatOption } from '../../shared-options.ts';

export const removeCommand: CommandDefinition = (program, parts) => {
  program
    .command('remove <cluster>')
    .description('Delete all keys of a cluster from etcd; always prompts for confirmation')
    .addOption(formatOption())
    .addOption(dryRunOption())
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string, { format, dryRun }: PlanFlags & { readonly format: Format }) => {
          const { remove } = await import('./remove.ts');
          return remove(cluster, format, session, dryRun);
        },
      ),
    );
};
