import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { collect, memberUrlOption } from '../../shared-options.ts';

interface RecoverFlags {
  readonly plan?: boolean;
  readonly json?: boolean;
  readonly memberUrl: readonly string[];
  /** The older name of `memberUrl`. */
  readonly url: readonly string[];
}

export const recoverCommand: CommandDefinition = (program, parts) => {
  program
    .command('recover [cluster]')
    .description('Show why a cluster has no leader, which member can be promoted, and the command to run')
    .option('--plan', 'print the plan without changing anything (required)')
    .addOption(memberUrlOption('the REST API of a member that has no key in etcd'))
    .addOption(new Option('--url <url>').argParser(collect).default([]).hideHelp())
    .option('--json', 'print a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RecoverFlags) => {
        const { recover } = await import('./recover.ts');
        const urls = [...flags.memberUrl, ...flags.url];
        return recover({ cluster, isPlan: flags.plan === true, isJson: flags.json === true, urls }, session);
      }),
    );
};
