import { type CommandDefinition, withSession } from '../../command-definition.ts';

export const bootstrapCommand: CommandDefinition = (program, parts) => {
  program
    .command('bootstrap <cluster>')
    .description('Initialise a cluster, on the member whose file is given by -c or on --member')
    .option('--member <name>', 'the member to do it on; it must be running')
    .action(
      withSession(program, parts, async (session, cluster: string, { member }: { readonly member?: string }) => {
        const { bootstrap } = await import('./bootstrap.ts');
        return bootstrap({ cluster, member }, session);
      }),
    );
};
