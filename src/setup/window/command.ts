import { type Command, Option } from 'commander';
import type { ProgramParts } from '../../ctl/command-definition.ts';
import type { WindowFlags } from './window.ts';

export function addWindow(setup: Command, { terminal, done }: ProgramParts): void {
  setup
    .command('window')
    .description('On a node: show the next maintenance window, and what the last one did')
    .option('--resume', "continue this node's update after a failure, which may reboot it")
    .addOption(new Option('--run', 'what kornak-update.service runs').conflicts('resume').hideHelp())
    .action(async (flags: WindowFlags) => {
      const { maintenanceWindow } = await import('./window.ts');
      done(await maintenanceWindow(flags, terminal));
    });
}
