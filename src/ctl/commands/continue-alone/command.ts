import { command, type InputOf } from '../../command-definition.ts';
import { PLAN_OPTIONS } from '../../shared-options.ts';

export const continueAloneCommand = command('continue-alone [cluster]', {
  group: 'Repair and maintain',
  summary: 'Let the primary commit without a standby',
  description: 'Let the primary acknowledge commits without a synchronous standby, until one is back',
  caution: {
    loss: "Until a standby streams, commits have one copy. They are lost if the primary's disk is lost.",
    wayBack: 'Start or repair a replica. Commits require a standby again as soon as one is synchronous.',
  },
  examples: ['', '--force'],
  page: 'docs/availability/replication.md#when-no-standby-is-left',
  placement: 'changes',
  options: PLAN_OPTIONS,
}).run(async (input, session) => (await import('./continue-alone.ts')).continueAlone(input, session));

export type ContinueAloneInput = InputOf<typeof continueAloneCommand>;
