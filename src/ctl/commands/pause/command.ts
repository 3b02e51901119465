import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { PauseAction } from './pause.ts';

export const pauseCommand = pauseOrResume('pause', 'Let nothing happen by itself: maintenance mode');
export const resumeCommand = pauseOrResume('resume', 'End the maintenance mode of a cluster');

function pauseOrResume(action: PauseAction, description: string): CommandDefinition {
  return (program, parts) => {
    program
      .command(`${action} [cluster]`)
      .description(description)
      .option('--wait', 'return once every member has seen it')
      .action(
        withSession(
          program,
          parts,
          async (session, cluster: string | undefined, { wait }: { readonly wait?: boolean }) => {
            const { pause } = await import('./pause.ts');
            return pause(action, { cluster, isPatient: wait === true }, session);
          },
        ),
      );
  };
}
