import type { Command } from 'commander';
import type { CommandDefinition } from '../ctl/command-definition.ts';
import type { ApplyOptions } from './plan-and-apply.ts';

type Flags = Omit<ApplyOptions, 'file'>;

function withPlanOptions(command: Command): Command {
  return command
    .option('--local <host>', 'configure only this machine, which has that name in the file')
    .option(
      '--package <deb>',
      'the Kornak package for hosts that lack it (default: kornak_VERSION_ARCH.deb beside the file)',
    )
    .option('--verbose', 'also show the contents of new files');
}

const setupCommand: CommandDefinition = (program, { terminal, done }) => {
  const setup = program.command('setup').description('Install and change a whole cluster from one file');
  setup
    .command('init [file]')
    .description('Write a commented cluster file (default: cluster.yml)')
    .action(async (file: string | undefined) => {
      const { writeSampleFile } = await import('./cluster-file/sample-file.ts');
      terminal.out(await writeSampleFile(file ?? 'cluster.yml'));
      done(0);
    });
  withPlanOptions(setup.command('plan <file>'))
    .description('Check the hosts, and show what apply would change')
    .action(async (file: string, flags: Flags) => {
      const { showPlan } = await import('./plan-and-apply.ts');
      done(await showPlan({ ...flags, file }, terminal));
    });
  withPlanOptions(setup.command('apply <file>'))
    .description('Show the plan, and carry it out over SSH')
    .option('--force', 'do not prompt')
    .option('--plan <id>', 'do not prompt, but refuse unless the plan still has this id')
    .action(async (file: string, flags: Flags) => {
      const { apply } = await import('./plan-and-apply.ts');
      done(await apply({ ...flags, file }, terminal));
    });
  setup
    .command('render <file>')
    .description("Write every host's files into a directory, without contacting a host")
    .requiredOption('--out <dir>', 'a new or empty directory')
    .action(async (file: string, { out }: { readonly out: string }) => {
      const { render } = await import('./render-command.ts');
      done(await render(file, out, terminal));
    });
};

export const SETUP_COMMANDS: readonly CommandDefinition[] = [setupCommand];
