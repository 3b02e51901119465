// Options that several commands take.
import { type Command, InvalidArgumentError, Option } from 'commander';
import { MEMBER_ROLES, type MemberRole } from './cluster/chosen-members.ts';
import { FORMATS } from './output/format.ts';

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
}

export function formatOption(): Option {
  return new Option('-f, --format <format>', 'how to print').choices(FORMATS).default('pretty');
}

export function jsonOption(): Option {
  return new Option('--json', 'as a JSON array').implies({ format: 'json' });
}

export function roleOption(): Option {
  return new Option('-r, --role <role>', 'only members of this role').choices(MEMBER_ROLES).default('any');
}

export function addMemberOptions(command: Command): Command {
  return command
    .addOption(new Option('-r, --role <role>', 'the first member of this role').choices(MEMBER_ROLES))
    .option('-m, --member <name>', 'this member');
}

export function addWatchOptions(command: Command): Command {
  return command
    .option('-W', 'show again every 2 seconds')
    .option('-w, --watch <seconds>', 'show again every so many seconds', secondsToMs);
}

export function watchIntervalMs({ watch, W }: WatchFlags): number | undefined {
  return watch ?? (W === true ? WATCH_MS : undefined);
}

/** Parser for an option that may be repeated. */
export function collect(value: string, earlier: readonly string[]): readonly string[] {
  return [...earlier, value];
}

function secondsToMs(text: string): number {
  const seconds = Number(text);
  if (text.trim() === '' || !(seconds >= 0 && seconds <= SECONDS_MAX))
    throw new InvalidArgumentError(`not a number of seconds, or more than ${SECONDS_MAX}`);
  return seconds * 1000;
}
