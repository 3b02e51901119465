import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface ShowFlags {
  readonly effective?: boolean;
  readonly member?: string;
  readonly json?: boolean;
}

export const showConfigCommand: CommandDefinition = (program, parts) => {
  program
    .command('show-config [cluster]')
    .description('Print the dynamic configuration, with secrets masked')
    .option('--effective', 'print the effective configuration of a member and the source of each value')
    .option('--member <name>', 'the member for --effective (default: the leader)')
    .option('--json', 'print JSON')
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string | undefined, { effective, member, json }: ShowFlags) => {
          const { showConfig, showEffective } = await import('./show-config.ts');
          const isJson = json === true;
          if (effective === true || member !== undefined) return showEffective({ cluster, member, isJson }, session);
          return showConfig(cluster, session, isJson);
        },
      ),
    );
};
