import { type CommandDefinition, withSession } from '../../command-definition.ts';

export const bootstrapCommand: CommandDefinition = (program, parts) => {
  program
    .command('bootstrap <cluster>')
    .description('Initialize a new cluster on one member')
    .option('--member <name>', 'a running member (default: the member whose file is given with -c)')
    .action(
      withSession(program, parts, async (session, cluster: string, { member }: { readonly member?: string }) => {
        const { bootstrap } = await import('./bootstrap.ts');
        return bootstrap({ cluster, member }, session);
      }),
    );
};
