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
    .description('Run SQL on a member; the leader where none is chosen')
    .option('-c, --command <sql>', 'the statements')
    .option('-f, --file <file>', 'a file with them; - is stdin')
    .option('-U, --username <user>', 'as whom')
    .option('--password', 'ask for the password')
    .option('-d, --dbname <database>', 'in which database')
    .addOption(new Option('--format <format>', 'how to print').choices(FORMATS).default('tsv'))
    .option('--delimiter <text>', 'between the columns of tsv', '\t')
    .addOption(jsonOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: QueryOptions & WatchFlags) => {
        const { query } = await import('./query.ts');
        return query({ ...flags, cluster, everyMs: watchIntervalMs(flags) }, session);
      }),
    );
};
