import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { Format } from '../../output/format.ts';
import { formatOption, jsonOption } from '../../shared-options.ts';

export const historyCommand: CommandDefinition = (program, parts) => {
  program
    .command('history [cluster]')
    .description('Show the history of failovers and switchovers')
    .addOption(formatOption())
    .addOption(jsonOption())
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string | undefined, { format }: { readonly format: Format }) => {
          const { history } = await import('./history.ts');
          return history({ cluster, format }, session);
        },
      ),
    );
};
