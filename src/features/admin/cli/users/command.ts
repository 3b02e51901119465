import { commandGroup, subcommand, type FlagsOf } from '../../../../ctl/command-definition.ts';
import type { Flags } from '../../../../ctl/option-types.ts';
import { CLUSTER, FORMAT, JSON_ROWS, PLAN_OPTIONS } from '../../../../ctl/shared-options.ts';

const LEVELS = ['owner', 'read-write', 'read-only', 'connect'] as const;
const ADMINISTERED_HELP = 'grant the rights even if another user administers this one, and so gains them too';
const CHANGE = { ...CLUSTER, ...PLAN_OPTIONS };
const PASSWORD = {
  '--password-file <file>': { help: 'read the password from this file instead of prompting', path: 'input' },
  '--password-stdin': { help: 'read the password from standard input', conflicts: ['passwordFile'] },
} as const;

const createDatabase = subcommand('create <name>', {
  summary: 'Create a database with an owner, a read-write and a read-only role',
  examples: ['orders'],
  placement: 'changes',
  options: CHANGE,
}).run(async ({ name, ...flags }, session) => (await import('./users.ts')).createDatabase(name, flags, session));

const owner = subcommand('owner <database> <user>', {
  summary: 'Make a user with owner access the owner of a database and its objects, in place of the owner role',
  examples: ['orders shop'],
  placement: 'changes',
  options: CHANGE,
}).run(async ({ database, user, ...flags }, session) =>
  (await import('./users.ts')).setOwner(database, user, flags, session),
);

export const databaseCommand = commandGroup('database', {
  group: 'Access and proxies',
  summary: 'Create a database with its roles',
  page: 'docs/operate/users.md',
  subcommands: [createDatabase, owner],
});

const create = subcommand('create <name>', {
  summary: 'Create a user, or give an existing one access to another database',
  examples: ['reports --database orders --access read-only'],
  placement: 'changes',
  options: {
    ...CLUSTER,
    ...PASSWORD,
    ...PLAN_OPTIONS,
    '--database <name>': 'give access to this database',
    '--access <level>': { help: 'the kind of access; the default is read-write', choices: LEVELS },
    '--replication': 'allow replication connections',
    '--createrole': 'allow the user to create roles and manage those; needs PostgreSQL 16 or later',
    '--allow-administered': ADMINISTERED_HELP,
  },
  usageError: (flags) => flags.access !== undefined && flags.database === undefined && '--access needs --database',
}).run(async ({ name, ...flags }, session) => (await import('./users.ts')).createUser(name, flags, session));

const access = subcommand('access <name>', {
  summary: "Change or remove a user's access to one database",
  examples: ['reports --database orders --access none'],
  placement: 'changes',
  options: {
    ...CHANGE,
    '--database <name>': { help: 'the database', isRequired: true },
    '--access <level>': { help: 'the new kind of access', choices: [...LEVELS, 'none'], isRequired: true },
    '--allow-administered': ADMINISTERED_HELP,
  },
}).run(async ({ name, ...flags }, session) => (await import('./users.ts')).setAccess(name, flags, session));

const list = subcommand('list', {
  summary: 'List users with their rights, limits and settings',
  examples: [''],
  placement: 'reads',
  options: { ...CLUSTER, ...FORMAT, ...JSON_ROWS },
}).run(async (flags, session) => (await import('./users.ts')).listUsers(flags, session));

const password = subcommand('password <name>', {
  summary: "Change a user's password",
  examples: ['reports'],
  placement: 'changes',
  options: { ...CLUSTER, ...PASSWORD, ...PLAN_OPTIONS },
}).run(async ({ name, ...flags }, session) => (await import('./users.ts')).setPassword(name, flags, session));

const drop = subcommand('drop <name>', {
  summary: "Drop a user; an owner's objects pass to the database's owner role",
  isDestructive: true,
  examples: ['reports'],
  placement: 'changes',
  options: CHANGE,
}).run(async ({ name, ...flags }, session) => (await import('./users.ts')).dropUser(name, flags, session));

export const userCommand = commandGroup('user', {
  group: 'Access and proxies',
  summary: 'Manage PostgreSQL users',
  page: 'docs/operate/users.md',
  subcommands: [create, access, list, password, drop],
});

export type UserFlags = Flags<typeof CHANGE>;
export type CreateFlags = FlagsOf<typeof create>;
export type AccessFlags = FlagsOf<typeof access>;
export type ListFlags = FlagsOf<typeof list>;
export type PasswordFlags = FlagsOf<typeof password>;
