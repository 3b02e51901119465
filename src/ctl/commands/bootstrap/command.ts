import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';

interface BootstrapFlags {
  readonly member?: string;
  readonly dryRun?: boolean;
}

export const bootstrapCommand: CommandDefinition = (program, parts) => {
  program
    .command('bootstrap <cluster>')
    .description('Initialize a new cluster on one member')
    .option('--member <name>', 'a running member (default: the member whose file is given with -c)')
    .addOption(dryRunOption())
    .action(
      withSession(program, parts, async (session, cluster: string, { member, dryRun }: BootstrapFlags) => {
        const { bootstrap } = await import('./bootstrap.ts');
        return bootstrap({ cluster, member, isDryRun: dryRun }, session);
      }),
    );
};
