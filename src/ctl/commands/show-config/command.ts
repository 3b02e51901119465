import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface ShowFlags {
  readonly effective?: boolean;
  readonly member?: string;
  readonly json?: boolean;
}

export const showConfigCommand: CommandDefinition = (program, parts) => {
  program
    .command('show-config [cluster]')
    .description('Print the dynamic configuration, secrets as ***')
    .option('--effective', 'instead every value that is in force on a member, and where it comes from')
    .option('--member <name>', 'that member; the leader where none is named')
    .option('--json', 'as JSON')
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
