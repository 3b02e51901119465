import { InvalidArgumentError } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { EventsOptions } from './events.ts';

export const eventsCommand: CommandDefinition = (program, parts) => {
  program
    .command('events [cluster]')
    .description('Show who asked for what, and what was decided by which rule on what evidence')
    .option('-n, --limit <count>', 'the last so many', parseCount, 50)
    .option('-m, --member <name>', 'only what this member told')
    .option('--kind <kind>', 'only kinds that begin so: leader, request, sync, …')
    .option('-f, --follow', 'go on showing what comes')
    .option('--json', 'one JSON object a line')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: EventsOptions) => {
        const { events } = await import('./events.ts');
        return events({ ...flags, cluster }, session);
      }),
    );
};

function parseCount(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('not a whole number');
  return Number(text);
}
