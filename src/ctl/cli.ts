import tab from '@bomb.sh/tab/commander';
import { Command, Option } from 'commander';
import type { ProgramParts } from './command-definition.ts';
import { COMMANDS } from './commands/index.ts';
import { addCommonOptions } from './common-options.ts';

/** The command line: the global options and every command. */
export function ctlProgram(parts: ProgramParts, name = 'kornakctl'): Command {
  const program = new Command(name)
    .description('Shows and changes PostgreSQL clusters that Kornak or Patroni keep available.')
    .option('-c, --config-file <file>', 'configuration file; that of a member will do')
    .addOption(new Option('-d, --dcs-url <url>', 'where etcd is: etcd3://HOST:PORT/NAMESPACE').env('DCS_URL'))
    .addOption(new Option('--dcs <url>').hideHelp())
    .option('-k, --insecure', 'take any certificate of the REST API')
    .option('--strict-exit', 'exit code 1 also where the REST API refused, not only where nothing could be asked')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        parts.terminal.out(text.trimEnd());
      },
      writeErr: (text) => {
        parts.terminal.talk(text.trimEnd());
      },
    });
  for (const define of COMMANDS) define(program, parts);
  addCommonOptions(program, parts);
  tab(program, { completionCommandName: 'completion' });
  return program;
}
