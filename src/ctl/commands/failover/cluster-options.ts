// The options of switchover that concern another cluster.
import { type Command, Option } from 'commander';
import type { PrepareFlag } from '../../prepare-option.ts';

export interface ClusterFlags extends PrepareFlag {
  readonly toCluster?: string;
  readonly host?: string;
  readonly port?: string;
  readonly timeout?: string;
  readonly resume?: boolean;
  readonly cancel?: boolean;
  readonly abandon?: boolean;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

const NAMES = ['toCluster', 'host', 'port', 'timeout', 'resume', 'cancel', 'abandon'] as const;
const WITHIN_CLUSTER = ['candidate', 'leader', 'primary', 'scheduled', 'site'];

export function concernsOtherCluster(flags: ClusterFlags): boolean {
  return NAMES.some((name) => flags[name] !== undefined);
}

export function addClusterOptions(command: Command): void {
  const add = (flags: string, description: string, conflicts: readonly string[] = []): Command =>
    command.addOption(new Option(flags, description).conflicts([...WITHIN_CLUSTER, ...conflicts]));
  add('--to-cluster <file>', 'move the primary role to the standby cluster that this configuration file describes');
  add(
    '--host <hosts>',
    'with --to-cluster: the hosts that this cluster will follow (default: the members of the other)',
  );
  add('--port <port>', 'with --to-cluster: the port of those hosts');
  add('--timeout <time>', 'with --to-cluster: how long each phase may take (default: 60s)');
  add('--resume', 'with --to-cluster: finish an interrupted switchover', ['host', 'port']);
  add('--cancel', 'with --to-cluster: undo an interrupted switchover', ['host', 'port', 'resume']);
  add(
    '--abandon',
    'give up a switchover between clusters in this cluster only, because the other is lost',
    NAMES.filter((name) => name !== 'abandon'),
  );
}
