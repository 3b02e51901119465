import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import { type MemberFlags, roleOption } from '../../shared-options.ts';

export const reloadCommand: CommandDefinition = (program, parts) => {
  program
    .command('reload <cluster> [members...]')
    .description('Reload the configuration files of members')
    .addOption(roleOption())
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string, members: string[], { role, force, dryRun }: MemberFlags) => {
          const { reload } = await import('./reload.ts');
          return reload({ cluster, members, role, isForced: force === true, isDryRun: dryRun }, session);
        },
      ),
    );
};
