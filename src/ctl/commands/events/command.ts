import { InvalidArgumentError } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { EventsOptions } from './events.ts';

export const eventsCommand: CommandDefinition = (program, parts) => {
  program
    .command('events [cluster]')
    .description('Show operator requests and cluster decisions, with their rules and evidence')
    .option('-n, --limit <count>', 'number of most recent events to show', parseCount, 50)
    .option('-m, --member <name>', 'show only events from this member')
    .option('--kind <kind>', 'show only event kinds with this prefix, such as leader, request or sync')
    .option('-f, --follow', 'keep printing new events')
    .option('--json', 'print one JSON object per line')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: EventsOptions) => {
        const { events } = await import('./events.ts');
        return events({ ...flags, cluster }, session);
      }),
    );
};

function parseCount(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('It must be a non-negative integer.');
  return Number(text);
}
