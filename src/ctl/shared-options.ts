// Options that several commands take.
import { type Command, InvalidArgumentError, Option } from 'commander';
import { MEMBER_ROLES, type MemberRole } from './chosen-members.ts';
import { FORMATS } from './output/format.ts';
import { parseTypedDuration } from './typed-duration.ts';

const WATCH_MS = 2_000;
/** Timers cannot be set further ahead than 2^31 ms. */
const SECONDS_MAX = 2_000_000;

export interface WatchFlags {
  readonly W?: boolean;
  readonly watch?: number;
}

export interface MemberFlags {
  readonly role: MemberRole;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

export function formatOption(): Option {
  return new Option('-f, --format <format>', 'output format').choices(FORMATS).default('pretty');
}

export function jsonOption(): Option {
  return new Option('--json', 'print a JSON array').implies({ format: 'json' });
}

/** For a command that prints a table, and has a fuller document for `--json`. */
export function addTableFormats(command: Command): Command {
  return command.addOption(formatOption()).on('option:format', (format: string) => {
    if (format === 'json') command.setOptionValue('json', true);
  });
}

export function roleOption(): Option {
  return new Option('-r, --role <role>', 'select only members with this role').choices(MEMBER_ROLES).default('any');
}

export function addMemberOptions(command: Command): Command {
  return command
    .addOption(new Option('-r, --role <role>', 'use the first member with this role').choices(MEMBER_ROLES))
    .option('-m, --member <name>', 'use this member');
}

export function addWatchOptions(command: Command): Command {
  return command
    .option('-W', 'refresh every 2 seconds')
    .option('-w, --watch <interval>', 'refresh at this interval', secondsToMs);
}

export function watchIntervalMs({ watch, W }: WatchFlags): number | undefined {
  return watch ?? (W === true ? WATCH_MS : undefined);
}

/** Its value is in milliseconds. */
export function durationOption(flags: string, description: string, fallback: string): Option {
  return new Option(flags, description).argParser(parseDuration).default(parseDuration(fallback), fallback);
}

function parseDuration(text: string): number {
  const ms = parseTypedDuration(text);
  if (ms === undefined || ms < 1000)
    throw new InvalidArgumentError('It must be at least 1s, such as 30s, 10min, 2h or 1d.');
  return ms;
}

/** Parser for an option that may be repeated. */
export function collect(value: string, earlier: readonly string[]): readonly string[] {
  return [...earlier, value];
}

function secondsToMs(text: string): number {
  const seconds = (parseTypedDuration(text) ?? Number(text) * 1000) / 1000;
  if (text.trim() === '' || !(seconds >= 0 && seconds <= SECONDS_MAX))
    throw new InvalidArgumentError(`It must be a duration between 0 and ${SECONDS_MAX} seconds, such as 5s.`);
  return seconds * 1000;
}

export function memberUrlOption(purpose = "a member's REST API, to find the members while etcd is down"): Option {
  return new Option('--member-url <url>', `${purpose}; may be repeated`)
    .default([])
    .argParser((url: string, earlier: readonly string[]) => {
      if (/^https?:\/\/[^@]+$/.test(url) && URL.canParse(url)) return [...earlier, url];
      throw new InvalidArgumentError('It must be a URL such as http://10.0.0.1:8008.');
    });
}
