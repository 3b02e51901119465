import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  type CommandDefinition,
  type GlobalOptions,
  type ProgramParts,
  withSession,
} from '../../ctl/command-definition.ts';
import { dryRunOption } from '../../ctl/plan-options.ts';
import {
  addWatchOptions,
  collect,
  durationOption,
  memberUrlOption,
  type WatchFlags,
  watchIntervalMs,
} from '../../ctl/shared-options.ts';
import { parseLooseTime, parseTypedTime } from '../../ctl/typed-time.ts';
import { WrongUsage } from '../../system/refusal.ts';
import {
  DEFAULT_LIMIT,
  DEFAULT_SESSIONS,
  LIMIT_MAX,
  LINES_MAX,
  LOG_SOURCES,
  QUERY_SORTS,
  SESSION_ACTIONS,
  STATS_VIEWS,
  TABLE_SORTS,
} from './choices.ts';
import { psqlCommand } from './cli/psql/command.ts';
import type { AdviceFlags } from './cli/show-advice.ts';
import type { DoctorOptions } from './cli/show-doctor.ts';
import type { PeriodOptions } from './cli/show-history.ts';
import type { LogsOptions } from './cli/show-logs.ts';
import type { SessionsOptions, SignalOptions } from './cli/show-sessions.ts';
import type { StatsOptions } from './cli/show-stats.ts';
import type { StatsView } from './stats/stats.ts';
import { withPlainErrors } from './text.ts';

const LOAD_QUERIES = 5;

const VIEWS: Readonly<Record<StatsView, string>> = {
  replication: 'Show the standbys of a member, with their state and lag',
  wal: 'Show the size of the WAL directory, what retains it, and the state of archiving',
  slots: 'Show replication slots and the WAL that they retain',
  connections: 'Show connection counts and the sessions with the oldest transactions',
  queries: 'Show the slowest queries, from pg_stat_statements; for a period, those with the most total time',
  tables: 'Show the size, row counts and activity of tables',
  locks: 'Show sessions that wait for a lock, and those that block them',
};

const statsCommand: CommandDefinition = (program, parts) => {
  const stats = program.command('stats').description("Show PostgreSQL's statistics");
  addHistoryCommands(stats, program, parts);
  for (const view of STATS_VIEWS) {
    const command = addOutputOptions(stats.command(`${view} [cluster]`).description(VIEWS[view]));
    addViewOptions(command, view);
    command.action(
      withSession(
        program,
        parts,
        async (
          session,
          cluster: string | undefined,
          flags: StatsOptions & PeriodOptions & WatchFlags & { enable?: true },
        ) => {
          const options = { ...flags, view, cluster, everyMs: watchIntervalMs(flags) };
          if ((flags.since ?? flags.until) !== undefined) {
            const sort = command.getOptionValueSource('sort') === 'default' ? undefined : flags.sort;
            return (await import('./cli/show-history.ts')).showPeriod('queries', { ...options, sort }, session);
          }
          if (flags.enable !== true) return (await import('./cli/show-stats.ts')).showStats(options, session);
          return withPlainErrors((await import('./cli/enable-statements.ts')).enableStatements(options, session));
        },
      ),
    );
  }
  addAdviceCommand(stats, program, parts);
};

function addAdviceCommand(stats: Command, ...[program, parts]: Parameters<CommandDefinition>): void {
  stats
    .command('advice [cluster]')
    .description('Suggest indexes to add or drop and tables to compact, from the statistics of all members')
    .option('--database <name>', 'show only this database')
    .addOption(
      durationOption('--unused-for <duration>', 'how long every member must have seen no use of an index', '7d'),
    )
    .option('-n, --limit <count>', 'number of suggestions of each kind', countUpTo(LIMIT_MAX), DEFAULT_LIMIT)
    .option('-m, --member <name>', 'let this member ask the others, instead of the leader')
    .option('--json', 'print a JSON object')
    .addOption(memberUrlOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: AdviceFlags) =>
        (await import('./cli/show-advice.ts')).showAdvice({ ...flags, cluster }, session),
      ),
    );
}

function addHistoryCommands(stats: Command, program: Command, parts: ProgramParts): void {
  const only = 'show only this member';
  const load = addOutputOptions(addPeriodOptions(stats.command('load [cluster]', { isDefault: true })), only)
    .description('Show why the database was slow: the load, queries and blockers of a period, by default the last hour')
    .option('-n, --limit <count>', 'number of queries', countUpTo(LIMIT_MAX), LOAD_QUERIES)
    .option('--wide', 'do not shorten queries')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: PeriodOptions & WatchFlags) => {
        const { showPeriod } = await import('./cli/show-history.ts');
        return showPeriod('load', { ...flags, cluster, everyMs: watchIntervalMs(flags) }, session);
      }),
    );
  // "load" may be left out only with a period. Otherwise a mistyped view would be taken for a cluster.
  stats.hook('preSubcommand', ({ args }, command) => {
    if (command !== load || args[0] === 'load' || args.some((word) => /^--(since|until)\b/.test(word))) return;
    if (args[0] === undefined || args[0].startsWith('-')) stats.help({ error: true });
    const views = stats.commands.map((each) => each.name()).join(', ');
    stats.error(`error: unknown command '${args[0]}'; choose one of ${views}`, { code: 'commander.unknownCommand' });
  });
  addOutputOptions(stats.command('growth [cluster]'), only)
    .description('Show when the disks will be full, and the tables that grow')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: PeriodOptions & WatchFlags) => {
        const { showGrowth } = await import('./cli/show-history.ts');
        return showGrowth({ ...flags, cluster, everyMs: watchIntervalMs(flags) }, session);
      }),
    );
}

function addPeriodOptions(command: Command): Command {
  const time = (flags: string, help: string): Option =>
    new Option(flags, help).argParser(parseTime).conflicts(['all', 'enable']);
  return command
    .addOption(time('--since <time>', `read all members' history from a time such as "2026-05-01 03:00", 03:00 or 10m`))
    .addOption(time('--until <time>', 'end at this time; written like --since'))
    .hook('preAction', () => {
      const { since = '', until } = command.opts<PeriodOptions>();
      if (until !== undefined && since >= until)
        command.error('error: --since must be earlier than --until', { exitCode: 2 });
    });
}

const sessionsCommand: CommandDefinition = (program, parts) => {
  const sessions = program.command('sessions').description('Show who blocks whom, cancel a query or end a session');
  // Commander passes an unknown word such as "kill" to `list`, as the name of a cluster.
  sessions.hook('preSubcommand', ({ args }, command) => {
    if (command.name() === 'list' && args.some((arg) => /^--pid(=|$)/.test(arg)))
      sessions.error('error: --pid needs "sessions cancel" for a query, or "sessions end" for a session');
  });
  addOutputOptions(sessions.command('list [cluster]', { isDefault: true }))
    .description('Show the working sessions, each below the one that blocks it')
    .option('--all', "include idle sessions and Kornak's own")
    .option('--database <name>', 'show only this database, and all sessions that block others')
    .option('-n, --limit <count>', 'number of rows', countUpTo(LIMIT_MAX), DEFAULT_SESSIONS)
    .option('--wide', 'do not shorten queries')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: SessionsOptions & WatchFlags) => {
        const { showSessions } = await import('./cli/show-sessions.ts');
        return showSessions({ ...flags, cluster, everyMs: watchIntervalMs(flags) }, session);
      }),
    );
  for (const action of SESSION_ACTIONS)
    sessions
      .command(`${action} [cluster]`)
      .description(
        action === 'cancel'
          ? 'Cancel the running query of a session'
          : 'Disconnect a session, and roll back its transaction',
      )
      .requiredOption('--pid <pid>', 'process ID of the session', parsePid)
      .option(
        '--started <time>',
        'act only if the session has this start time, as in started_at of "sessions --json"',
        parseStart,
      )
      .option('-m, --member <name>', 'the member that has the session; the default is the leader')
      .addOption(dryRunOption())
      .option('--force', 'do not ask for confirmation')
      .option('--allow-unreplicated', 'with --force: act even on a commit that waits for a synchronous standby')
      .addOption(memberUrlOption())
      .action(
        withSession(program, parts, async (session, cluster: string | undefined, flags: SignalOptions) => {
          const { signalSession } = await import('./cli/show-sessions.ts');
          return withPlainErrors(signalSession({ ...flags, cluster, action }, session));
        }),
      );
};

function parsePid(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a process ID from "kornakctl sessions".');
}

function addOutputOptions(command: Command, memberHelp = 'ask this member instead of the leader'): Command {
  return addWatchOptions(command)
    .option('-m, --member <name>', memberHelp)
    .addOption(
      new Option('-f, --format <format>', 'output format').choices(['pretty', 'csv', 'json']).default('pretty'),
    )
    .option('--json', 'print a JSON object; with --watch, one per line')
    .addOption(memberUrlOption());
}

function addViewOptions(command: Command, view: StatsView): void {
  if (view === 'replication' || view === 'wal' || view === 'slots') return;
  command
    .option('--database <name>', 'show only this database')
    .option('-n, --limit <count>', 'number of rows', countUpTo(LIMIT_MAX), DEFAULT_LIMIT);
  if (view !== 'tables') command.option('--wide', 'do not shorten queries');
  const sorts = view === 'queries' ? QUERY_SORTS : TABLE_SORTS;
  if (view === 'queries' || view === 'tables')
    command.addOption(new Option('--sort <order>', 'order of the rows').choices(sorts).default(sorts[0]));
  if (view === 'queries')
    addPeriodOptions(command)
      .option('--all', "include Kornak's own queries")
      .addOption(
        new Option('--enable', 'set up pg_stat_statements on all members').conflicts(['watch', 'W', 'member']),
      );
}

const doctorCommand: CommandDefinition = (program, { open, terminal, done }) => {
  program
    .command('doctor [cluster]')
    .description(
      'Check the cluster and show how to fix each problem; exits 0 (ok), 1 (warning), 2 (critical) or 3 (not checked)',
    )
    .option('--bundle [file]', 'also write logs, state and settings to a .tar.gz file, without secrets', bundlePath)
    .addOption(durationOption('-t, --timeout <duration>', 'answer within this time; raise it on a busy host', '10s'))
    .option('--json', 'print the report as a JSON object')
    .addOption(memberUrlOption())
    .action(async (cluster: string | undefined, flags: DoctorOptions) => {
      const { showDoctor } = await import('./cli/show-doctor.ts');
      done(await showDoctor({ ...flags, cluster }, terminal, () => open(program.opts<GlobalOptions>())));
    });
};

const logsCommand: CommandDefinition = (program, parts) => {
  program
    .command('logs [cluster]')
    .description('Show the agent, PostgreSQL, etcd and HAProxy logs of all members in time order')
    .option('--since <time>', 'start at a time such as "2026-05-01 03:00", 03:00, "10 minutes ago" or 10m', parseTime)
    .addOption(
      new Option('--until <time>', 'end at this time; written like --since').argParser(parseTime).conflicts('follow'),
    )
    .option(
      '-n, --lines <count>',
      'show only the last entries (default: 200, or all with --since)',
      countUpTo(LINES_MAX),
    )
    .option('-f, --follow', 'keep printing new entries')
    .option('-m, --member <name>', 'show only this member; may be repeated', collect, [])
    .option('--source <name>', `show only this log: ${LOG_SOURCES.join(', ')}; may be repeated`, addSources, [])
    .option('--json', 'print one JSON object per line')
    .addOption(memberUrlOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: LogsOptions) => {
        if (flags.since !== undefined && flags.until !== undefined && flags.since > flags.until)
          program.error('error: --since is later than --until', { exitCode: 2 });
        const { showLogs } = await import('./cli/show-logs.ts');
        return withPlainErrors(showLogs({ ...flags, cluster }, session));
      }),
    );
};

export const MONITOR_COMMANDS: readonly CommandDefinition[] = [
  doctorCommand,
  logsCommand,
  statsCommand,
  sessionsCommand,
  psqlCommand,
];

/** In `doctor --bundle billing`, the option would take the name of the cluster as its value. */
function bundlePath(text: string): string {
  if (/[./]/.test(text)) return text;
  throw new InvalidArgumentError('It must be a file name such as bundle.tar.gz. Name the cluster before --bundle.');
}

function countUpTo(max: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`);
  };
}

function addSources(text: string, earlier: readonly string[]): readonly string[] {
  const names = text.split(',');
  if (names.every((name) => LOG_SOURCES.some((source) => source === name))) return [...earlier, ...names];
  throw new InvalidArgumentError(`It must be one of ${LOG_SOURCES.join(', ')}.`);
}

/** Returns the form of started_at. A text that is not a time is kept, and matches no session. */
function parseStart(text: string): string {
  try {
    const time = parseTypedTime(text, new Date(), Intl.DateTimeFormat().resolvedOptions().timeZone);
    return time.replace(/\d+(?=Z$)/, (fraction) => fraction.padEnd(6, '0'));
  } catch (error) {
    if (error instanceof WrongUsage) return text;
    throw error;
  }
}

/** Returns ISO 8601 in UTC. */
function parseTime(text: string): string {
  try {
    return new Date(parseLooseTime(text, new Date(), 'past')).toISOString();
  } catch (error) {
    throw error instanceof WrongUsage ? new InvalidArgumentError(`${error.message}; ${error.problem.hint}.`) : error;
  }
}
