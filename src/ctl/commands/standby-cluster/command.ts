import { SAVED_WAL, TAKEN_ARCHIVE } from '../../cautions.ts';
import { command, type InputOf } from '../../command-definition.ts';
import { PLAN_OPTIONS } from '../../shared-options.ts';

export const demoteClusterCommand = command('demote-cluster [cluster]', {
  group: 'Repair and maintain',
  summary: 'Turn the cluster into a standby cluster',
  caution: {
    loss: 'The cluster stops accepting writes, and discards the commits that its new source does not have.',
    wayBack: `"kornakctl promote-cluster" accepts writes again, but brings no commits back. ${SAVED_WAL}`,
  },
  examples: ['--host 10.1.0.11,10.1.0.12 --port 5432'],
  page: 'docs/availability/standby-cluster.md#demoting-a-cluster',
  placement: 'changes',
  options: {
    '--host <host>': 'host of the remote primary, or a comma-separated list',
    '--port <port>': 'port of the remote primary, or a comma-separated list with one for each host',
    '--restore-command <command>': 'command that fetches WAL from the archive of the remote cluster',
    '--primary-slot-name <slot>': 'replication slot on the remote primary; you must create it',
    '--application-name <name>': 'application_name of the standby leader on the remote primary',
    ...PLAN_OPTIONS,
  },
}).run(async (input, session) => (await import('./standby-cluster.ts')).demoteCluster(input, session));

export const promoteClusterCommand = command('promote-cluster [cluster]', {
  group: 'Repair and maintain',
  summary: 'Make a standby cluster accept writes',
  caution: {
    loss: `Commits that this cluster has not received from its source are lost. The source is not stopped, so both may
      accept writes. While the source works, use "kornakctl switchover --to-cluster". ${TAKEN_ARCHIVE}`,
    wayBack: `"kornakctl demote-cluster --host" follows the source again, and discards the commits made since the
      promotion.`,
  },
  examples: ['--require-source-stopped'],
  similar: ['switchover', 'failover'],
  page: 'docs/availability/standby-cluster.md#promoting-a-standby-cluster',
  placement: 'changes',
  options: {
    '--require-source-stopped': 'refuse unless the source is confirmed to be stopped or a standby',
    '--take-over-archive': "archive into the source's backup stanza from now on, and expire its backups",
    ...PLAN_OPTIONS,
  },
}).run(async (input, session) => (await import('./standby-cluster.ts')).promoteCluster(input, session));

export type ChangeOptions = InputOf<typeof demoteClusterCommand> & InputOf<typeof promoteClusterCommand>;
