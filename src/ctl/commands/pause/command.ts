import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { PauseAction } from '../../../client/operations/pause.ts';
import { dryRunOption, type PlanFlags } from '../../plan-options.ts';

export const pauseCommand = pauseOrResume('pause', 'Enter maintenance mode, which disables automatic failover');
export const resumeCommand = pauseOrResume('resume', 'Leave maintenance mode');

function pauseOrResume(action: PauseAction, description: string): CommandDefinition {
  return (program, parts) => {
    program
      .command(`${action} [cluster]`)
      .description(description)
      .option('--wait', 'wait until every member has seen the change')
      .addOption(dryRunOption())
      .action(
        withSession(
          program,
          parts,
          async (session, cluster: string | undefined, { wait, dryRun }: PlanFlags & { readonly wait?: boolean }) => {
            const { pause } = await import('./pause.ts');
            return pause(action, { cluster, waits: wait === true, isDryRun: dryRun }, session);
          },
        ),
      );
  };
}
