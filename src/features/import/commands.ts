import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../ctl/command-definition.ts';
import { addPlanOptions } from '../../ctl/plan-options.ts';
import { collect } from '../../ctl/shared-options.ts';
import type { ImportFlags } from './cli/import.ts';

const ACTIONS = {
  compare: 'compare a following import with its source',
  finish: 'compare, stop the writes at the source, and put the imported database into service',
  abort: 'remove an unfinished import, here and at the source',
  cleanup: 'after --finish: report late writes at the source, and drop its slot',
};

const importCommand: CommandDefinition = (program, parts) => {
  const command = program
    .command('import [cluster]')
    .description('Copy a database from another server into this cluster; without options, show the imports')
    .option('--from <url>', 'the source, as postgres://USER@HOST:PORT/DATABASE or another connection string of psql')
    .option('--database <name>', "a missing or empty database of this cluster; the default is the source's name")
    .option(
      '--password-file <path>',
      "file with the source's password, or - for stdin; otherwise PGPASSWORD or a prompt",
    )
    .option('--follow', 'keep the source in service, and replicate its changes until --finish')
    .option('--jobs <number>', 'tables to copy at once (default: 4)')
    .option('--locale <name>', "use UTF-8 and this locale instead of the source's encoding and sort order")
    .option('--keep-grants', "keep the source's grants to roles that exist in this cluster")
    .option('--allow-administered', 'also give rights to roles that another user administers')
    .option(
      '--exclude-object <name>',
      'leave out this object, such as "table public.logs"; may be repeated',
      collect,
      [],
    )
    .option('--exclude-schema <name>', 'leave out this schema; may be repeated', collect, [])
    .option('--exclude-extension <name>', 'leave out this extension; may be repeated', collect, []);
  for (const [name, help] of Object.entries(ACTIONS))
    command.addOption(
      new Option(`--${name}`, help).conflicts(['from', ...Object.keys(ACTIONS).filter((it) => it !== name)]),
    );
  command
    .option(
      '--accept-missing <name>',
      'go on although data of this relation, or skipped data in this schema, is missing here; may be repeated',
      collect,
      [],
    )
    .option('--discard-late-writes', 'with --cleanup: drop the slot although the source was written to')
    .option('--without-source', 'with --abort or --cleanup: do not contact the source');
  addPlanOptions(command)
    .option('--json', 'print the plan or the result as a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: ImportFlags) =>
        (await import('./cli/import.ts')).importDatabase(cluster, flags, session),
      ),
    );
};

export const IMPORT_COMMANDS: readonly CommandDefinition[] = [importCommand];
