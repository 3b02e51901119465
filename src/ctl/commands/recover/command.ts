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
    .description('Show why a cluster has no leader, which member can be promoted, and the command to run')
    .option('--plan', 'print the plan without changing anything (required)')
    .option('--url <url>', 'REST API address of a member that has no key in etcd; may be repeated', collect, [])
    .option('--json', 'print a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RecoverFlags) => {
        const { recover } = await import('./recover.ts');
        const [isPlan, isJson] = [flags.plan === true, flags.json === true];
        return recover({ cluster, isPlan, isJson, urls: flags.url }, session);
      }),
    );
};
