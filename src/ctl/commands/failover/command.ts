import { type Command, Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import { noPrepareOption, prepares } from '../../prepare-option.ts';
import type { Session } from '../../session.ts';
import type { LeaderAction } from '../../../core/operations/leader-change.ts';
import { addClusterOptions, type ClusterFlags, concernsOtherCluster } from './cluster-options.ts';

interface FailoverFlags extends ClusterFlags {
  readonly leader?: string;
  /** The former name of `leader`. */
  readonly primary?: string;
  readonly candidate?: string;
  readonly site?: string;
  readonly scheduled?: string;
}

export const switchoverCommand: CommandDefinition = (program, parts) => {
  const command = program
    .command('switchover [cluster]')
    .description('Switch the leader role to a replica, or the primary role to a standby cluster')
    .option('--candidate <member>', 'the member to promote')
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .option('--leader <member>', 'the current leader')
    .addOption(noPrepareOption())
    .addOption(new Option('--primary <member>').hideHelp())
    .option('--scheduled <time>', 'when to run it: "now", an ISO 8601 time, "tomorrow 03:00" or "in 2 hours"')
    .option('--site <site>', 'promote the best member of this site')
    .action(withSession(program, parts, run('switchover', program)));
  addClusterOptions(command);
};

export const failoverCommand: CommandDefinition = (program, parts) => {
  program
    .command('failover [cluster]')
    .description('Promote a member, even if the cluster has no leader')
    .option('--candidate <member>', 'the member to promote')
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(withSession(program, parts, run('failover', program)));
};

function run(action: LeaderAction, program: Command) {
  const allowsAsync = action === 'switchover' && program.name() !== 'patronictl';
  return async (session: Session, cluster: string | undefined, flags: FailoverFlags): Promise<number> => {
    const prepare = prepares(program, flags);
    if (concernsOtherCluster(flags))
      return (await import('./to-cluster.ts')).switchToCluster(cluster, { ...flags, prepare }, session);
    const { manualFailover } = await import('./manual-failover.ts');
    const { candidate, site, scheduled, dryRun: isDryRun = false } = flags;
    const leader = flags.leader ?? flags.primary;
    return manualFailover(
      action,
      {
        cluster,
        leader,
        candidate,
        site,
        allowsAsync,
        prepares: prepare,
        scheduled,
        isForced: flags.force === true || isDryRun,
        isDryRun,
      },
      session,
    );
  };
}
