// The commands that ask members to do something, or not to after all.
import { type Command, Option } from 'commander';
import { MEMBER_ROLES, type MemberRole } from './cluster/chosen-members.ts';
import { on, type ProgramParts } from './program-parts.ts';

interface WorkFlags {
  readonly role: MemberRole;
  readonly force?: boolean;
}

interface RestartFlags extends WorkFlags {
  readonly rolling?: boolean;
  readonly anew?: boolean;
  readonly any?: boolean;
  readonly scheduled?: string;
  readonly pgVersion?: string;
  readonly pending?: boolean;
  readonly timeout?: string;
}

export function addRestart(program: Command, parts: ProgramParts): void {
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
      on(program, parts, async (session, cluster: string, members: string[], flags: RestartFlags) => {
        const { role, scheduled, timeout, pgVersion: version } = flags;
        const [isAny, isPending, isForced] = [flags.any === true, flags.pending === true, flags.force === true];
        if (flags.rolling === true) {
          if (members.length > 0) program.error('error: --rolling is for all members: name none', { exitCode: 2 });
          const { rollingRestart } = await import('./commands/rolling-restart.ts');
          return rollingRestart({ cluster, isPending, isForced, isAnew: flags.anew === true, timeout }, session);
        }
        const { restart } = await import('./commands/restart.ts');
        return restart({ cluster, members, role, scheduled, version, timeout, isAny, isPending, isForced }, session);
      }),
    );
}

export function addReloadAndFlush(program: Command, parts: ProgramParts): void {
  program
    .command('reload <cluster> [members...]')
    .description('Have members read their configuration files again')
    .addOption(roleOption())
    .option('--force', 'ask nothing')
    .action(
      on(program, parts, async (session, cluster: string, members: string[], { role, force }: WorkFlags) => {
        const { reload } = await import('./commands/reload.ts');
        return reload({ cluster, members, role, isForced: force === true }, session);
      }),
    );
  program
    .command('flush <cluster> <what...>')
    .usage('[options] <cluster> [members...] restart|switchover')
    .description('Take scheduled restarts, or a scheduled switchover, back')
    .addOption(roleOption())
    .option('--force', 'ask nothing')
    .action(
      on(program, parts, async (session, cluster: string, words: string[], { role, force }: WorkFlags) => {
        const [members, what] = [words.slice(0, -1), words.at(-1)];
        if (what === 'switchover') {
          const { flushSwitchover } = await import('./commands/flush-switchover.ts');
          return flushSwitchover(cluster, session);
        }
        if (what !== 'restart') program.error('error: the last word must be restart or switchover', { exitCode: 2 });
        const { flushRestart } = await import('./commands/flush-restart.ts');
        return flushRestart({ cluster, members, role, isForced: force === true }, session);
      }),
    );
}

function roleOption(): Option {
  return new Option('-r, --role <role>', 'only members of this role').choices(MEMBER_ROLES).default('any');
}
