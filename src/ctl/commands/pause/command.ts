import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { PauseAction } from '../../../client/operations/pause.ts';

export const pauseCommand = pauseOrResume('pause', 'Enter maintenance mode, which disables automatic failover');
export const resumeCommand = pauseOrResume('resume', 'Leave maintenance mode');

function pauseOrResume(action: PauseAction, description: string): CommandDefinition {
  return (program, parts) => {
    program
      .command(`${action} [cluster]`)
      .description(description)
      .option('--wait', 'wait until every member has seen the change')
      .action(
        withSession(
          program,
          parts,
          async (session, cluster: string | undefined, { wait }: { readonly wait?: boolean }) => {
            const { pause } = await import('./pause.ts');
            return pause(action, { cluster, waits: wait === true }, session);
          },
        ),
      );
  };
}
