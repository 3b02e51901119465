import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { collect } from '../../shared-options.ts';

interface RecoverFlags {
  readonly plan?: boolean;
  readonly json?: boolean;
  readonly url: readonly string[];
}

export const recoverCommand: CommandDefinition = (program, parts) => {
  program
    .command('recover [cluster]')
    .description('Tell who can lead when nobody does, why nothing happens by itself, and what to run')
    .option('--plan', 'only plan; nothing is changed')
    .option('--url <url>', 'REST address of a member whose key is gone; may be repeated', collect, [])
    .option('--json', 'as one JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RecoverFlags) => {
        const { recover } = await import('./recover.ts');
        const [isPlan, isJson] = [flags.plan === true, flags.json === true];
        return recover({ cluster, isPlan, isJson, urls: flags.url }, session);
      }),
    );
};
