import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { dryRunOption } from '../../plan-options.ts';
import { type MemberFlags, roleOption } from '../../shared-options.ts';

export const flushCommand: CommandDefinition = (program, parts) => {
  program
    .command('flush <cluster> <what...>')
    .usage('[options] <cluster> [members...] restart|switchover')
    .description('Cancel scheduled restarts or a scheduled switchover')
    .addOption(roleOption())
    .addOption(dryRunOption())
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string, words: string[], flags: MemberFlags) => {
        const { role, force, dryRun: isDryRun } = flags;
        const [members, what] = [words.slice(0, -1), words.at(-1)];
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
