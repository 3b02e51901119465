// The commands that look at a cluster, or connect to one of its members.
import { type Command, InvalidArgumentError, Option } from 'commander';
import { MEMBER_ROLES, type OneWanted } from './cluster/chosen-members.ts';
import type { EventsOptions } from './commands/events.ts';
import type { QueryOptions } from './commands/query.ts';
import { type Format, FORMATS } from './output/format.ts';
import { type GlobalOptions, on, type ProgramParts } from './program-parts.ts';

const WATCH_MS = 2_000;
/** Timers cannot be set further ahead than 2^31 ms. */
const SECONDS_MAX = 2_000_000;

interface WatchFlags {
  readonly W?: boolean;
  readonly watch?: number;
}

interface ListFlags extends WatchFlags {
  readonly format?: Format;
  readonly extended?: boolean;
  readonly timestamp?: boolean;
}

export function addReading(program: Command, parts: ProgramParts): void {
  for (const add of [addLists, addPast, addConnecting, addVersion]) add(program, parts);
}

function addLists(program: Command, parts: ProgramParts): void {
  const action = (asTree: boolean) =>
    on(program, parts, async (session, clusters: string[], flags: ListFlags) => {
      const { list } = await import('./commands/list.ts');
      const { format = 'pretty', extended: isExtended = false, timestamp: withTimestamp = false } = flags;
      const isTree = asTree && format === 'pretty';
      return list({ clusters, format, isExtended, isTree, withTimestamp, everyMs: everyMs(flags) }, session);
    });
  watchable(program.command('list [clusters...]'))
    .description('Show the members of clusters')
    .addOption(formatOption())
    .option('-e, --extended', 'show all columns, also empty ones')
    .option('-t, --timestamp', 'print the time first')
    .addOption(jsonOption())
    .action(action(false));
  watchable(program.command('topology [clusters...]'))
    .description('Show the members of clusters by who replicates from whom')
    .addOption(jsonOption())
    .action(action(true));
}

function addPast(program: Command, parts: ProgramParts): void {
  program
    .command('history [cluster]')
    .description('Show the timelines that ended, and why')
    .addOption(formatOption())
    .addOption(jsonOption())
    .action(
      on(program, parts, async (session, cluster: string | undefined, { format }: { readonly format: Format }) => {
        const { history } = await import('./commands/history.ts');
        return history({ cluster, format }, session);
      }),
    );
  program
    .command('events [cluster]')
    .description('Show who asked for what, and what was decided by which rule on what evidence')
    .option('-n, --limit <count>', 'the last so many', count, 50)
    .option('-m, --member <name>', 'only what this member told')
    .option('--kind <kind>', 'only kinds that begin so: leader, request, sync, …')
    .option('-f, --follow', 'go on showing what comes')
    .option('--json', 'one JSON object a line')
    .action(
      on(program, parts, async (session, cluster: string | undefined, flags: EventsOptions) => {
        const { events } = await import('./commands/events.ts');
        return events({ ...flags, cluster }, session);
      }),
    );
}

function addConnecting(program: Command, parts: ProgramParts): void {
  ofOneMember(program.command('dsn [cluster]'))
    .description('Print host and port of a member; the leader where none is chosen')
    .option('--json', 'as one JSON object')
    .action(
      on(program, parts, async (session, cluster: string | undefined, flags: OneWanted & { readonly json?: true }) => {
        const { dsn } = await import('./commands/dsn.ts');
        return dsn({ ...flags, cluster, isJson: flags.json === true }, session);
      }),
    );
  watchable(ofOneMember(program.command('query [cluster]')))
    .description('Run SQL on a member; the leader where none is chosen')
    .option('-c, --command <sql>', 'the statements')
    .option('-f, --file <file>', 'a file with them; - is stdin')
    .option('-U, --username <user>', 'as whom')
    .option('--password', 'ask for the password')
    .option('-d, --dbname <database>', 'in which database')
    .addOption(new Option('--format <format>', 'how to print').choices(FORMATS).default('tsv'))
    .option('--delimiter <text>', 'between the columns of tsv', '\t')
    .addOption(jsonOption())
    .action(
      on(program, parts, async (session, cluster: string | undefined, flags: QueryOptions & WatchFlags) => {
        const { query } = await import('./commands/query.ts');
        return query({ ...flags, cluster, everyMs: everyMs(flags) }, session);
      }),
    );
}

function addVersion(program: Command, { terminal, open, ownVersion, done }: ProgramParts): void {
  program
    .command('version [cluster] [members...]')
    .description('Print versions: ours, and those of members')
    .action(async (cluster: string | undefined, members: string[]) => {
      const { version } = await import('./commands/version.ts');
      const opening = { terminal, open: () => open(program.opts<GlobalOptions>()) };
      done(await version({ own: ownVersion(), name: program.name(), cluster, members }, opening));
    });
}

export function formatOption(): Option {
  return new Option('-f, --format <format>', 'how to print').choices(FORMATS).default('pretty');
}

function jsonOption(): Option {
  return new Option('--json', 'as a JSON array').implies({ format: 'json' });
}

function ofOneMember(command: Command): Command {
  return command
    .addOption(new Option('-r, --role <role>', 'the first member of this role').choices(MEMBER_ROLES))
    .option('-m, --member <name>', 'this member');
}

function watchable(command: Command): Command {
  return command
    .option('-W', 'show again every 2 seconds')
    .option('-w, --watch <seconds>', 'show again every so many seconds', secondsToMs);
}

function everyMs({ watch, W }: WatchFlags): number | undefined {
  return watch ?? (W === true ? WATCH_MS : undefined);
}

function secondsToMs(text: string): number {
  const seconds = Number(text);
  if (text.trim() === '' || !(seconds >= 0 && seconds <= SECONDS_MAX))
    throw new InvalidArgumentError(`not a number of seconds, or more than ${SECONDS_MAX}`);
  return seconds * 1000;
}

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('not a whole number');
  return Number(text);
}
