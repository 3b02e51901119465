import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { Format } from '../../output/format.ts';
import { addWatchOptions, formatOption, jsonOption, type WatchFlags, watchIntervalMs } from '../../shared-options.ts';
import type { Session } from '../../session.ts';

interface ListFlags extends WatchFlags {
  readonly format?: Format;
  readonly extended?: boolean;
  readonly timestamp?: boolean;
}

export const listCommand: CommandDefinition = (program, parts) => {
  addWatchOptions(program.command('list [clusters...]'))
    .description('Show the members of clusters')
    .addOption(formatOption())
    .option('-e, --extended', 'also show empty columns')
    .option('-t, --timestamp', 'print a timestamp before the table')
    .addOption(jsonOption())
    .action(withSession(program, parts, run('table')));
};

export const topologyCommand: CommandDefinition = (program, parts) => {
  addWatchOptions(program.command('topology [clusters...]'))
    .description('Show the replication topology of clusters')
    .addOption(jsonOption())
    .action(withSession(program, parts, run('tree')));
};

function run(layout: 'table' | 'tree') {
  return async (session: Session, clusters: string[], flags: ListFlags): Promise<number> => {
    const { list } = await import('./list.ts');
    const { format = 'pretty', extended: isExtended = false, timestamp: withTimestamp = false } = flags;
    const isTree = layout === 'tree' && format === 'pretty';
    return list({ clusters, format, isExtended, isTree, withTimestamp, everyMs: watchIntervalMs(flags) }, session);
  };
}
