import { SAVED_WAL } from '../../cautions.ts';
import { command, type FlagsOf } from '../../command-definition.ts';
import { NO_PREPARE, prepares } from '../../prepare-option.ts';
import { PLAN_OPTIONS } from '../../shared-options.ts';

const BETWEEN_CLUSTERS = ['toCluster', 'host', 'port', 'timeout', 'resume', 'cancel', 'abandon'] as const;
const WITHIN_CLUSTER = ['candidate', 'leader', 'primary', 'scheduled', 'site'];

export const switchoverCommand = command('switchover [cluster]', {
  group: 'Everyday commands',
  summary: 'Move the primary to another member, without data loss',
  description: 'Switch the leader role to a replica, or the primary role to a standby cluster',
  examples: ['--candidate pg2', '--scheduled "tomorrow 03:00"', '--to-cluster standby.yml --dry-run'],
  similar: ['failover', 'promote-cluster'],
  page: 'docs/operate/switchover.md#switchover',
  placement: 'changes',
  options: {
    '--candidate <member>': 'the member to promote',
    ...PLAN_OPTIONS,
    '--leader <member>': 'the current leader',
    ...NO_PREPARE,
    '--primary <member>': { help: 'the former name of --leader', isHidden: true },
    '--scheduled <time>': 'when to run it: "now", an ISO 8601 time, "tomorrow 03:00" or "in 2 hours"',
    '--site <site>': 'promote the best member of this site',
    '--to-cluster <file>': {
      ...betweenClusters('move the primary role to the standby cluster that this configuration file describes'),
      path: 'onNode',
    },
    '--host <hosts>': betweenClusters(
      'with --to-cluster: the hosts that this cluster will follow (default: the members of the other)',
    ),
    '--port <port>': betweenClusters('with --to-cluster: the port of those hosts'),
    '--timeout <time>': betweenClusters('with --to-cluster: how long each phase may take (default: 60s)'),
    '--resume': betweenClusters('with --to-cluster: finish an interrupted switchover', ['host', 'port']),
    '--cancel': betweenClusters('with --to-cluster: undo an interrupted switchover', ['host', 'port', 'resume']),
    '--abandon': betweenClusters(
      'give up a switchover between clusters in this cluster only, because the other is lost',
      BETWEEN_CLUSTERS.filter((name) => name !== 'abandon'),
    ),
  },
}).run(async (input, session, context) => {
  const options = { ...input, prepare: prepares(input, context) };
  if (BETWEEN_CLUSTERS.some((name) => input[name] !== undefined))
    return (await import('./to-cluster.ts')).switchToCluster(input.cluster, options, session);
  const allowsAsync = context.program.name() !== 'patronictl';
  return (await import('./manual-failover.ts')).manualFailover('switchover', { ...options, allowsAsync }, session);
});

export const failoverCommand = command('failover [cluster]', {
  group: 'Repair and maintain',
  summary: 'Promote a member, even without a leader; can lose commits',
  description: 'Promote a member, even if the cluster has no leader',
  caution: {
    loss: `If the cluster has no leader, or the leader fails meanwhile, the commits that the candidate has not
      received are lost, even in synchronous mode. With a healthy leader, use "kornakctl switchover".`,
    wayBack: `None, so first compare the members with "kornakctl recover --plan". ${SAVED_WAL}`,
  },
  examples: ['--candidate pg3'],
  similar: ['switchover', 'promote-cluster'],
  page: 'docs/operate/switchover.md#manual-failover',
  placement: 'changes',
  options: {
    '--candidate <member>': 'the member to promote',
    '--site <site>': 'instead of --candidate: ask which member of this site to promote',
    ...PLAN_OPTIONS,
  },
}).run(async (input, session, context) => {
  const options = { ...input, allowsAsync: false, prepare: prepares({ prepare: true }, context) };
  return (await import('./manual-failover.ts')).manualFailover('failover', options, session);
});

export type SwitchoverFlags = Partial<FlagsOf<typeof switchoverCommand>>;

function betweenClusters(help: string, conflicts: readonly string[] = []) {
  return { help, conflicts: [...WITHIN_CLUSTER, ...conflicts] };
}
