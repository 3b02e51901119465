import { type Command, Option } from 'commander';
import type { CommandDefinition } from '../../ctl/command-definition.ts';
import { addPlanOptions } from '../../ctl/plan-options.ts';
import type { RecoverOptions } from './recover.ts';

function hostsOption(flag: string, description: string): Option {
  return new Option(`${flag} <hosts>`, description).argParser((value, others: readonly string[] | undefined) => [
    ...(others ?? []),
    ...value.split(',').map((name) => name.trim()),
  ]);
}

export function addRecover(
  setup: Command,
  { terminal, done }: Pick<Parameters<CommandDefinition>[1], 'terminal' | 'done'>,
): void {
  const afterwards = ['returned', 'destroyed'];
  addPlanOptions(setup.command('recover [file]'))
    .description('Continue after etcd has lost its majority or its data; on a surviving host, it needs no file')
    .addOption(
      hostsOption('--lost', 'the machines that are off and will stay off, such as pg1,pg2').conflicts(afterwards),
    )
    .addOption(hostsOption('--returned', 'afterwards: set aside the data of lost machines that are back'))
    .addOption(hostsOption('--destroyed', 'afterwards: stop fencing lost machines that can never start again'))
    .action(async (file: string | undefined, flags: RecoverOptions) => {
      const { recover } = await import('./recover.ts');
      await recover(file, flags, terminal);
      done(0);
    });
}
