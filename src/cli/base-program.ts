import { Command, InvalidArgumentError, Option } from 'commander';
import type { CommandDefinition, ProgramParts } from '../ctl/command-definition.ts';
import { formatProblem, type Problem } from '../errors/problem.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';

/** A command line with the global options and these commands. bin/command-name.cjs knows the global options too. */
export function programWith(commands: readonly CommandDefinition[], parts: ProgramParts, name: string): Command {
  const program = new Command(name)
    .description('Inspect and manage PostgreSQL clusters that run under Kornak or Patroni.')
    .option('-c, --config-file <file>', 'configuration file; the file of any member works')
    .addOption(new Option('-d, --dcs-url <url>', 'etcd address: etcd3://HOST:PORT/NAMESPACE').env('DCS_URL'))
    .addOption(new Option('--dcs <url>').hideHelp())
    .option('-k, --insecure', 'do not verify the TLS certificate of the REST API')
    .option('--strict-exit', 'exit with code 1 when the REST API refuses a request')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        parts.terminal.out(text.trimEnd());
      },
      outputError: (text, write) => {
        write(formatProblem(usageProblem(text)));
      },
      writeErr: (text) => {
        parts.terminal.talk(text.trimEnd());
      },
    });
  for (const define of commands) define(program, parts);
  addCommonOptions(program, parts);
  return program;
}

export function usageProblem(commanderText: string): Problem {
  return CTL_ERRORS.invalidUsage({ detail: commanderText.replace(/^error: /, '').trimEnd() });
}

/** `--group` for every command, and `--json` for those that have no document of their own. */
function addCommonOptions(program: Command, { onReport }: ProgramParts): void {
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
