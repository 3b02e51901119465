import { command, type FlagsOf } from '../../ctl/command-definition.ts';
import { PLAN_OPTIONS, repeated } from '../../ctl/shared-options.ts';

export const importCommand = command('import [cluster]', {
  group: 'Install and upgrade',
  summary: 'Move a database in from RDS, Heroku or another server',
  description: 'Copy a database from another server into this cluster; without options, show the imports',
  examples: ['--from postgres://app@old.example.com/shop --follow', '--finish', '--cleanup'],
  similar: ['migrate'],
  page: 'docs/install/move-in.md',
  placement: 'changes',
  options: {
    '--from <url>': 'the source, as postgres://USER@HOST:PORT/DATABASE or another connection string of psql',
    '--database <name>': "a missing or empty database of this cluster; the default is the source's name",
    '--password-file <path>': {
      help: "file with the source's password, or - for stdin; otherwise PGPASSWORD or a prompt",
      path: 'input',
    },
    '--follow': 'keep the source in service, and replicate its changes until --finish',
    '--allow-writes': {
      help: 'for a rehearsal: exit with 0 although the source was written to during the copy',
      conflicts: ['follow'],
    },
    '--jobs <number>': 'tables to copy at once (default: 4)',
    '--locale <name>': "use UTF-8 and this locale instead of the source's encoding and sort order",
    '--keep-grants': "keep the source's grants to roles that exist in this cluster",
    '--lift-row-security': 'import views and functions although row security limits them only through their owners',
    '--allow-administered': 'also give rights to roles that another user administers',
    '--exclude-object <name>': repeated('leave out this object, such as "table public.logs"'),
    '--exclude-schema <name>': repeated('leave out this schema'),
    '--exclude-extension <name>': repeated('leave out this extension'),
    '--compare': step('compare', 'compare a following import with its source'),
    '--finish': step('finish', 'compare, stop the writes at the source, and put the imported database into service'),
    '--abort': step('abort', 'remove an unfinished import, here and at the source'),
    '--cleanup': step('cleanup', 'after --finish: report late writes at the source, and drop its slot'),
    '--accept-missing <name>': repeated(
      'go on although this relation or generated column differs here, or skipped data in this schema is missing',
    ),
    '--discard-late-writes': 'with --cleanup: drop the slot although the source was written to',
    '--without-source': 'with --abort or --cleanup: do not contact the source',
    ...PLAN_OPTIONS,
    '--json': 'print the plan or the result as a JSON object',
  },
  environment: ['PGPASSWORD'],
}).run(async ({ cluster, ...flags }, session) =>
  (await import('./cli/import.ts')).importDatabase(cluster, flags, session),
);

export type ImportFlags = FlagsOf<typeof importCommand>;

function step(name: string, help: string) {
  return { help, conflicts: ['from', 'compare', 'finish', 'abort', 'cleanup'].filter((other) => other !== name) };
}
