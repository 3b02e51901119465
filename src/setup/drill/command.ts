import { SAVED_WAL } from '../../ctl/cautions.ts';
import { subcommand, type FlagsOf } from '../../ctl/command-definition.ts';
import { duration, JSON_OBJECT, PLAN_OPTIONS } from '../../ctl/shared-options.ts';

/** The default of 25s outlasts the delay of the alerts. */
const DURATION = { minMs: 5_000, maxMs: 300_000 };

export const drillCommand = subcommand('drill <file>', {
  summary: 'Test failover by causing real failures, which interrupt clients',
  description: 'Rehearse failures on the running cluster, and measure what a client sees',
  caution: {
    loss: `The failures are real, and interrupt your applications. With --allow-data-loss, a failover can lose their
      latest commits.`,
    wayBack: `None for lost commits, so turn synchronous mode on instead of using that option. ${SAVED_WAL}`,
  },
  examples: ['cluster.yml --dry-run'],
  similar: ['backup drill'],
  page: 'docs/availability/drill.md',
  placement: 'local',
  options: {
    ...PLAN_OPTIONS,
    '--only <faults>': 'a list from switchover,postgres,agent,standby-network,primary-network',
    '--duration <time>': duration('how long a machine stays cut off, from 5s to 5min', '25s'),
    '--allow-data-loss': 'with asynchronous replication, also cause the faults that can lose commits',
    ...JSON_OBJECT,
  },
  usageError: ({ duration: ms }) =>
    (ms < DURATION.minMs || ms > DURATION.maxMs) && '--duration must be from 5s to 5min',
}).runWithoutSession(async ({ file, ...flags }, { terminal }) =>
  (await import('./drill.ts')).drill(file, flags, terminal),
);

export type DrillOptions = FlagsOf<typeof drillCommand>;
