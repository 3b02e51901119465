import { command } from '../../command-definition.ts';
import { FORMAT, JSON_ROWS } from '../../shared-options.ts';

export const historyCommand = command('history [cluster]', {
  group: 'Watch and investigate',
  summary: 'List the past leaders and their timelines',
  examples: ['--format csv'],
  similar: ['stats load', 'events'],
  page: 'docs/troubleshoot/failover.md#past-failovers',
  placement: 'reads',
  options: { ...FORMAT, ...JSON_ROWS },
}).run(async (input, session) => (await import('./history.ts')).history(input, session));
