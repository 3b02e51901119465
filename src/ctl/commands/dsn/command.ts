import type { SingleMemberSelection } from '../../chosen-members.ts';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { addMemberOptions } from '../../shared-options.ts';

export const dsnCommand: CommandDefinition = (program, parts) => {
  addMemberOptions(program.command('dsn [cluster]'))
    .description('Print the host and port of a member (default: the leader)')
    .option('--json', 'print a JSON object')
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string | undefined, flags: SingleMemberSelection & { readonly json?: true }) => {
          const { dsn } = await import('./dsn.ts');
          return dsn({ ...flags, cluster, isJson: flags.json === true }, session);
        },
      ),
    );
};
