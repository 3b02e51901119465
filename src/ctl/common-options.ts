import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ProgramParts } from './command-definition.ts';

/** `--group` for every command, and `--json` for those that have no document of their own. */
export function addCommonOptions(program: Command, { onReport }: ProgramParts): void {
  for (const command of program.commands.flatMap((each) => (each.commands.length > 0 ? each.commands : [each]))) {
    command.addOption(new Option('--group <number>').hideHelp().argParser(refuseGroup));
    if (command.options.some(({ long }) => long === '--json')) continue;
    command.option('--json', 'print the outcome as a JSON object; implies --strict-exit').on('option:json', () => {
      program.setOptionValue('strictExit', true);
      onReport?.();
    });
  }
}

function refuseGroup(): never {
  throw new InvalidArgumentError('Kornak does not support Citus clusters.');
}
