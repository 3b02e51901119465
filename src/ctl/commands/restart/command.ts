import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import { noPrepareOption, type PrepareFlag, prepares } from '../../prepare-option.ts';
import { type MemberFlags, roleOption } from '../../shared-options.ts';

interface RestartFlags extends MemberFlags, PrepareFlag {
  readonly rolling?: boolean;
  readonly anew?: boolean;
  readonly any?: boolean;
  readonly scheduled?: string;
  readonly pgVersion?: string;
  readonly pending?: boolean;
  readonly timeout?: string;
}

export const restartCommand: CommandDefinition = (program, parts) => {
  program
    .command('restart <cluster> [members...]')
    .description('Restart PostgreSQL on members')
    .addOption(roleOption())
    .addOption(
      new Option(
        '--rolling',
        'restart all members one at a time, with a switchover for the leader; resumes an interrupted run',
      ).conflicts(['role', 'any', 'scheduled', 'pgVersion']),
    )
    .addOption(new Option('--anew', 'like --rolling, but do not resume an interrupted run').implies({ rolling: true }))
    .option('--any', 'restart one of the selected members, chosen at random')
    .option('--scheduled <time>', 'when to run it: "now", an ISO 8601 time, "tomorrow 03:00" or "in 2 hours"')
    .option('--pg-version <version>', 'restart only if the running PostgreSQL version is lower than this')
    .option('--pending', 'restart only if a restart is pending')
    .option(
      '--timeout <time>',
      'fail over if the restart takes longer; with --rolling, how long to wait for a healthy cluster before each step',
    )
    .addOption(noPrepareOption())
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string, members: string[], flags: RestartFlags) => {
        const { role, scheduled, timeout, pgVersion: version, dryRun: isDryRun } = flags;
        const [isAny, isPending, isForced] = [flags.any === true, flags.pending === true, flags.force === true];
        const common = { cluster, timeout, isPending, isForced, isDryRun, prepares: prepares(program, flags) };
        if (flags.rolling === true) {
          if (members.length > 0)
            program.error('error: --rolling restarts all members and takes no member names', { exitCode: 2 });
          const { rollingRestart } = await import('./rolling-restart.ts');
          return rollingRestart({ ...common, ignoresEarlierRun: flags.anew === true }, session);
        }
        const { restart } = await import('./restart.ts');
        return restart({ ...common, members, role, scheduled, version, isAny }, session);
      }),
    );
};
