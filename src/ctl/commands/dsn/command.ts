import type { OneWanted } from '../../cluster/chosen-members.ts';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { addMemberOptions } from '../../shared-options.ts';

export const dsnCommand: CommandDefinition = (program, parts) => {
  addMemberOptions(program.command('dsn [cluster]'))
    .description('Print host and port of a member; the leader where none is chosen')
    .option('--json', 'as one JSON object')
    .action(
      withSession(
        program,
        parts,
        async (session, cluster: string | undefined, flags: OneWanted & { readonly json?: true }) => {
          const { dsn } = await import('./dsn.ts');
          return dsn({ ...flags, cluster, isJson: flags.json === true }, session);
        },
      ),
    );
};
