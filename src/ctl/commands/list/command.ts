import { command, type InputOf } from '../../command-definition.ts';
import type { Session } from '../../session.ts';
import { FORMAT, JSON_ROWS, WATCH, watchIntervalMs } from '../../shared-options.ts';

export const listCommand = command('list [clusters...]', {
  group: 'Everyday commands',
  summary: 'Show the members, their roles and their lag',
  examples: ['', 'shop --watch 2s'],
  page: 'docs/guide.md',
  placement: 'reads',
  options: {
    ...WATCH,
    ...FORMAT,
    '-e, --extended': 'also show empty columns',
    '--site <site>': 'show only the members of this site',
    '-t, --timestamp': 'print a timestamp before the table',
    ...JSON_ROWS,
  },
}).run((input, session) => list(input, false, session));

export const topologyCommand = command('topology [clusters...]', {
  group: 'Watch and investigate',
  summary: 'Show which member streams from which',
  examples: [''],
  page: 'docs/availability/replication.md#topology-tags',
  placement: 'reads',
  options: { ...WATCH, ...JSON_ROWS },
}).run((input, session) => list({ ...input, format: input.json ? 'json' : 'pretty' }, input.json !== true, session));

async function list(input: InputOf<typeof listCommand>, isTree: boolean, session: Session): Promise<number> {
  const { clusters, format, site, extended: isExtended = false, timestamp: withTimestamp = false } = input;
  const options = { clusters, format, site, isExtended, isTree, withTimestamp, everyMs: watchIntervalMs(input) };
  return (await import('./list.ts')).list(options, session);
}
