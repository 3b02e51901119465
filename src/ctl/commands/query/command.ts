import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { FORMATS } from '../../output/format.ts';
import {
  addMemberOptions,
  addWatchOptions,
  jsonOption,
  type WatchFlags,
  watchIntervalMs,
} from '../../shared-options.ts';
import type { QueryOptions } from './query.ts';

export const queryCommand: CommandDefinition = (program, parts) => {
  addWatchOptions(addMemberOptions(program.command('query [cluster]')))
    .description('Run SQL on a member (default: the leader)')
    .option('-c, --command <sql>', 'the SQL to run')
    .option('-f, --file <file>', 'read the SQL from a file; - is stdin')
    .option('-U, --username <user>', 'database user')
    .option('--password', 'prompt for the password')
    .option('-d, --dbname <database>', 'database name')
    .addOption(new Option('--format <format>', 'output format').choices(FORMATS).default('tsv'))
    .option('--delimiter <text>', 'column separator for the tsv format', '\t')
    .addOption(jsonOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: QueryOptions & WatchFlags) => {
        const { query } = await import('./query.ts');
        return query({ ...flags, cluster, everyMs: watchIntervalMs(flags) }, session);
      }),
    );
};
