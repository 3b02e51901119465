import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import { collect, type MemberFlags, roleOption } from '../../shared-options.ts';

interface FlushFlags extends MemberFlags {
  readonly member: readonly string[];
}

export const flushCommand: CommandDefinition = (program, parts) => {
  program
    .command('flush <cluster> <what...>')
    .usage('[options] <cluster> [members...] restart|switchover')
    .description('Cancel scheduled restarts or a scheduled switchover')
    .option('-m, --member <name>', 'instead of a member argument', collect, [])
    .addOption(roleOption())
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string, words: string[], flags: FlushFlags) => {
        const { role, force, dryRun: isDryRun } = flags;
        const [members, what] = [[...flags.member, ...words.slice(0, -1)], words.at(-1)];
        if (what === 'switchover') {
          const { flushSwitchover } = await import('./flush-switchover.ts');
          return flushSwitchover(cluster, session, isDryRun);
        }
        if (what !== 'restart')
          program.error('error: the last argument must be restart or switchover', { exitCode: 2 });
        const { flushRestart } = await import('./flush-restart.ts');
        return flushRestart({ cluster, members, role, isForced: force === true, isDryRun }, session);
      }),
    );
};
