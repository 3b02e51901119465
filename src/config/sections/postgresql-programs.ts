// The keys of `postgresql` that select programs and their arguments.
import type { CallbackAction } from '../../core/model/callback.ts';
import { isServerProgram } from '../../core/model/server-program.ts';
import { decodeReplicaMethods } from '../decode/decode-methods.ts';
import { refuse, warn } from '../report.ts';
import { kind, type LocalSetting, type Place, section, unused } from '../settings/declaration.ts';
import { command, text } from '../settings/kinds.ts';
import { readOptionList } from '../values/option-list.ts';

function binName(key: string, ...otherVariables: readonly string[]): LocalSetting<string> {
  const env = [`POSTGRESQL_BIN_${key.toUpperCase()}`, ...otherVariables];
  return text({ key, env, default: key, description: `File name of ${key}.` });
}

const BIN_NAMES = {
  pg_ctl: { ...binName('pg_ctl'), description: 'File name of pg_ctl, which only a major upgrade runs.' },
  initdb: binName('initdb'),
  pg_controldata: binName('pg_controldata'),
  pg_basebackup: binName('pg_basebackup'),
  postgres: binName('postgres'),
  // Patroni's documentation gives the second name.
  pg_isready: { ...binName('pg_isready', 'POSTGRESQL_BIN_IS_READY'), ...unused('the agent checks PostgreSQL itself') },
  pg_rewind: binName('pg_rewind'),
};

function callback(key: CallbackAction, description: string): LocalSetting<readonly string[] | undefined> {
  return command({ key, isLenient: true, description });
}

const CALLBACKS = {
  on_start: callback('on_start', 'Run after PostgreSQL starts.'),
  on_restart: callback('on_restart', 'Run after PostgreSQL restarts.'),
  on_stop: callback('on_stop', 'Run after PostgreSQL stops.'),
  on_reload: callback('on_reload', 'Run after PostgreSQL reloads its configuration.'),
  on_role_change: callback(
    'on_role_change',
    'Run when this member becomes primary, replica, standby_leader or demoted.',
  ),
};

export const PROGRAM_SETTINGS = {
  binDir: text({
    key: 'bin_dir',
    env: 'POSTGRESQL_BIN_DIR',
    effect: 'agent restart',
    fromEtcd: 'unprivileged',
    description: "Directory of PostgreSQL's programs. If unset, PATH and the usual package directories are searched.",
  }),
  binNames: section(BIN_NAMES, {
    finish: (names, { path, report }) => {
      const reason = 'must contain "postgres", because the guard identifies the server processes by that name';
      if (!isServerProgram(names.postgres)) refuse(report, 'invalidValue', { path: [...path, 'postgres'], reason });
      return names;
    },
  })({
    key: 'bin_name',
    default: {},
    effect: 'agent restart',
    fromEtcd: 'unprivileged',
    description: "File names of PostgreSQL's programs, if they differ from the standard ones.",
  }),
  callbacks: section(CALLBACKS, {
    finish: (commands): Readonly<Partial<Record<CallbackAction, readonly string[]>>> =>
      Object.fromEntries(Object.entries(commands).filter(([, words]) => words !== undefined)),
  })({
    key: 'callbacks',
    default: {},
    fromEtcd: 'unprivileged',
    description: 'Commands run on state changes, with the action, role and scope as arguments.',
  }),
  prePromote: command({
    key: 'pre_promote',
    fromEtcd: 'unprivileged',
    description: 'Command run before a promotion. If it fails, the leader lock is released instead.',
  }),
  beforeStop: command({
    key: 'before_stop',
    fromEtcd: 'unprivileged',
    description: 'Command run before PostgreSQL is stopped. Its exit status is only logged.',
  }),
  replicaMethods: kind({ types: ['list'] }, (_, { report }) => decodeReplicaMethods(report))({
    key: 'create_replica_methods',
    aliases: ['create_replica_method'],
    default: ['basebackup'],
    description: 'Methods for creating a replica, tried in order: basebackup, or another section of postgresql.',
  }),
  basebackupArguments: kind(
    { types: ['list', 'map'] },
    parseBasebackupOptions,
  )({
    key: 'basebackup',
    default: [],
    description: 'Extra options for pg_basebackup.',
  }),
  rewindArguments: kind(
    { types: ['list', 'map'] },
    parseRewindOptions,
  )({
    key: 'rewind',
    default: [],
    description: 'Extra options for pg_rewind.',
  }),
};

/** Options that the agent sets, or that would produce something other than a data directory. */
const BASEBACKUP_FORBIDDEN =
  'pgdata format wal-method xlog-method gzip version dbname host port username password'.split(' ');

const REWIND_FORBIDDEN =
  'target-pgdata source-pgdata source-server write-recovery-conf dry-run restore-target-wal config-file no-ensure-shutdown version help'.split(
    ' ',
  );

function parseRewindOptions(value: unknown, { path, report }: Place): readonly string[] {
  const options = readOptionList(value, REWIND_FORBIDDEN);
  for (const reason of options.problems) warn(report, 'invalidValue', { path, reason: `${reason}; ignored` });
  return options.arguments;
}

/** An unusable option is skipped, so that it does not prevent a clone. */
function parseBasebackupOptions(value: unknown, { path, report }: Place): readonly string[] {
  const options = readOptionList(value, BASEBACKUP_FORBIDDEN);
  const usable = options.arguments.filter((argument) => !/^--compress(?!=server)/.test(argument));
  const compress = usable.length < options.arguments.length ? ['option compress must begin with server'] : [];
  for (const reason of [...options.problems, ...compress])
    warn(report, 'invalidValue', { path, reason: `${reason}; ignored` });
  return usable;
}
