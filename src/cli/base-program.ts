import { Command, CommanderError, Option } from 'commander';
import type { CommandDefinition, ProgramParts } from '../ctl/command-definition.ts';
import { formatProblem, type Problem } from '../errors/problem.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { addCommand } from './add-command.ts';
import { HELP } from './help.ts';

/** A command line with the global options and these commands. bin/command-name.cjs knows the global options too. */
export function programWith(commands: readonly CommandDefinition[], parts: ProgramParts, name: string): Command {
  const program = new Command(name)
    .description('Inspect and manage PostgreSQL clusters that run under Kornak or Patroni.')
    .option('-c, --config-file <file>', "any member's file, or the cluster file to run the command over SSH")
    .option('--on <node>', 'with a cluster file: run the command on this node')
    .addOption(new Option('-d, --dcs-url <url>', 'etcd address: etcd3://HOST:PORT/NAMESPACE').env('DCS_URL'))
    .addOption(new Option('--dcs <url>').hideHelp())
    .option('-k, --insecure', 'do not verify the TLS certificate of the REST API')
    .option('--strict-exit', 'make patronictl exit with code 1 after a refusal, as kornakctl does')
    .option('--version', 'print the version')
    .on('option:version', () => {
      parts.terminal.out(`${name} version ${parts.ownVersion()}`);
      throw new CommanderError(0, 'commander.version', 'the version was printed');
    })
    .configureHelp(HELP)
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
  for (const definition of commands) addCommand(program, definition, parts);
  return program;
}

export function usageProblem(commanderText: string): Problem {
  return CTL_ERRORS.invalidUsage({ detail: commanderText.replace(/^error: /, '').trimEnd() });
}
