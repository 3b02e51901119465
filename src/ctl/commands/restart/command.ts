import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { type MemberFlags, roleOption } from '../../shared-options.ts';

interface RestartFlags extends MemberFlags {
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
        'all of them, one by one, the leader by a switchover; goes on where it was stopped',
      ).conflicts(['role', 'any', 'scheduled', 'pgVersion']),
    )
    .addOption(new Option('--anew', '--rolling, but from the beginning').implies({ rolling: true }))
    .option('--any', 'only one of them, whichever')
    .option('--scheduled <time>', 'when, as ISO 8601 or now')
    .option('--pg-version <version>', 'only where the running version is below')
    .option('--pending', 'only where parameters wait for a restart')
    .option(
      '--timeout <time>',
      'give up on a start that takes longer, and fail over; with --rolling: stop where the cluster is not whole for so long',
    )
    .option('--force', 'ask nothing')
    .action(
      withSession(program, parts, async (session, cluster: string, members: string[], flags: RestartFlags) => {
        const { role, scheduled, timeout, pgVersion: version } = flags;
        const [isAny, isPending, isForced] = [flags.any === true, flags.pending === true, flags.force === true];
        if (flags.rolling === true) {
          if (members.length > 0) program.error('error: --rolling is for all members: name none', { exitCode: 2 });
          const { rollingRestart } = await import('./rolling-restart.ts');
          return rollingRestart({ cluster, isPending, isForced, isAnew: flags.anew === true, timeout }, session);
        }
        const { restart } = await import('./restart.ts');
        return restart({ cluster, members, role, scheduled, version, timeout, isAny, isPending, isForced }, session);
      }),
    );
};
