import { commandGroup, subcommand, type FlagsOf } from '../../ctl/command-definition.ts';
import { DRY_RUN, FORMAT, JSON_OBJECT, repeated } from '../../ctl/shared-options.ts';

const create = subcommand('create [cluster]', {
  summary: 'Dump each database and the roles',
  examples: ['--database orders'],
  placement: 'changes',
  options: {
    '--database <name>': repeated('dump only this database'),
    '--no-wait': 'return once the dump has started',
    ...JSON_OBJECT,
  },
}).run(async ({ cluster, ...flags }, session) => (await import('./cli/dump.ts')).create(cluster, flags, session));

const list = subcommand('list [cluster]', {
  summary: 'List the dumps',
  examples: [''],
  placement: 'reads',
  options: { ...FORMAT, ...JSON_OBJECT },
}).run(async ({ cluster, ...flags }, session) => (await import('./cli/dump.ts')).list(cluster, flags, session));

/** Commander would keep only the last of --mask and --no-mask, and so could drop a mask silently. Null stands for --no-mask. */
function addMask(file: string | undefined, earlier: readonly (string | null)[]): readonly (string | null)[] {
  return [...earlier, file ?? null];
}

const restore = subcommand('restore [cluster]', {
  summary: 'Restore one database or table from a dump',
  description: 'Restore one database or one table, by default under a new name',
  caution: {
    loss: 'Only --replace loses data: it drops the earlier staging copy, with every change that was made in it.',
    wayBack: 'Restore a dump of that copy. To have a current one, first run "kornakctl dump create --database COPY".',
  },
  examples: [
    '--database orders --table public.invoices',
    '--database orders --as staging --owner stage --mask mask.sql',
  ],
  similar: ['recover', 'setup recover', 'restore'],
  placement: 'changes',
  options: {
    '--database <name>': 'database to restore, or the one that has the table',
    '--table <name>': 'restore only this table, such as public.orders',
    '--as <name>': 'name of the restored database or table; the default is NAME_restored_TIME',
    '--dump <id>': 'dump to restore from; the default is the newest one with that database',
    '--file <path>': {
      help: "restore from a plain SQL file, gzipped or not, or from a file in pg_dump's custom format",
      path: 'onMember',
    },
    '--owner <user>': "with --as: ignore the dump's owners and grants, and give the database to this user",
    '--replace': 'with --owner: replace the earlier staging copy of that name, and keep its users',
    '--mask <file>': {
      help: 'with --as: run this SQL in the copy, as its owner, before anyone can connect',
      path: 'input',
      parse: addMask,
      default: [],
      defaultText: 'none',
    },
    '--keep-large-objects': "with --mask: keep the original's large objects, which are otherwise removed",
    '--no-mask': { help: 'with --replace: let a masked copy get unmasked data', parse: addMask },
    '--force': 'with --replace: do not prompt',
    '--roles': "first create the dump's missing roles; those that were dropped from this cluster cannot log in",
    '--revive <role>': repeated('with --roles: give this dropped role its login, old password and memberships back'),
    '--allow-administered': 'also give rights to roles that another user administers',
    '--exclude-object <name>': repeated('leave out this object, such as "trigger hook on public.people"'),
    ...DRY_RUN,
    '-m, --member <name>': 'member that can read the dump or the file',
    // Other commands with --force have no -f, but this one was released with it.
    '-f, --format <format>': { help: 'output format', choices: ['pretty', 'json'] },
    ...JSON_OBJECT,
  },
}).run(async (input, session) => {
  // The flags become the request, and `json` already says what `format` does.
  const { cluster, format: _, ...flags } = input;
  return (await import('./cli/dump.ts')).restore(cluster, flags, session);
});

export const dumpCommand = commandGroup('dump', {
  group: 'Back up and restore',
  summary: 'Dump databases, and restore one database or table',
  description: 'Take and restore logical backups with pg_dump',
  page: 'docs/backup/dumps.md',
  subcommands: [create, list, restore],
});

export type CreateFlags = FlagsOf<typeof create>;
export type ListFlags = Partial<FlagsOf<typeof list>>;
export type RestoreFlags = Omit<FlagsOf<typeof restore>, 'format'>;
