import { type Command, Option } from 'commander';
import type { ProgramParts } from '../../ctl/command-definition.ts';
import type { WindowFlags } from './window.ts';

export function addWindow(setup: Command, { terminal, done }: ProgramParts): void {
  setup
    .command('window')
    .description(
      'Show the next maintenance window, and what the last one did; on a node, or with -c and the cluster file',
    )
    .option('--resume', 'continue the update that has failed, which may reboot its node')
    .addOption(new Option('--run', 'what kornak-update.service runs').conflicts('resume').hideHelp())
    .action(async (flags: WindowFlags) => {
      const { maintenanceWindow } = await import('./window.ts');
      done(await maintenanceWindow(flags, terminal));
    });
}
