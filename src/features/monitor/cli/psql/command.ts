import { Option } from 'commander';
import { type CommandDefinition, type GlobalOptions, withSession } from '../../../../ctl/command-definition.ts';
import { addMemberOptions } from '../../../../ctl/shared-options.ts';
import type { PsqlFlags } from './open-psql.ts';

/** psql's everyday options. It gets them in the order in which they were typed. */
const PSQL_OPTIONS = {
  '-d, --dbname <database>': 'database name (default: postgres)',
  '-c, --command <sql>': 'run this SQL or backslash command, and exit; may be repeated',
  '-f, --file <file>': 'run this script, and exit; - is stdin',
  '-U, --username <user>': 'log in as this role instead, with its own password',
  '-v, --set <name=value>': 'set a variable of psql, such as ON_ERROR_STOP=1',
  '-1, --single-transaction': 'run all of -c and -f in one transaction',
  '-l, --list': 'list the databases, and exit',
  '-A, --no-align': 'do not align the columns',
  '-t, --tuples-only': 'print only the rows',
  '-x, --expanded': 'print each column on its own line',
  '-q, --quiet': 'print only the results of queries',
  '-X, --no-psqlrc': 'do not read .psqlrc',
  '--csv': 'print CSV',
};

export const psqlCommand: CommandDefinition = (program, parts) => {
  const command = addMemberOptions(program.command('psql'))
    .description("Open psql as the superuser on a member (default: the leader), and exit with psql's code")
    .argument('[arguments...]', 'a database name, and after -- any other options of psql')
    .addOption(new Option('--inspection', 'connect to the copy that "restore --inspect" opened').conflicts('role'));
  const passed: string[] = [];
  for (const [flags, description] of Object.entries(PSQL_OPTIONS)) {
    const option = new Option(flags, description);
    command.addOption(option).on(`option:${option.name()}`, (value?: string) => {
      const isScript = option.long === '--file';
      if (isScript && passed.includes('--file=-')) command.error('error: --file can be given only once');
      // A script becomes psql's standard input, because psql's account may not be allowed to open it.
      passed.push(option.required ? `--${option.name()}=${isScript ? '-' : value}` : `--${option.name()}`);
    });
  }
  command.action(
    withSession(program, parts, async (session, others: readonly string[], flags: PsqlFlags) => {
      const { openPsql } = await import('./open-psql.ts');
      const { configFile } = program.opts<GlobalOptions>();
      return openPsql({ ...flags, configFile, args: [...passed, ...others] }, session);
    }),
  );
};
