// Turns the flags of `kornakctl restore` into a request.
import { resolve } from 'node:path';
import { checkedRequest, type RestoreRequest, type Target, usageError } from '../request.ts';
import { parseTypedTime } from '../../../ctl/typed-time.ts';
import type { RestoreFlags } from '../commands.ts';
import { checkedTablesRequest, type TablesRequest } from '../tables.ts';

const ACTIONS = ['resume', 'undo', 'endInspection'] as const;
export type Action = (typeof ACTIONS)[number];

/** The action that was asked for instead of a new restore, if any. */
export function actionOf(flags: Partial<RestoreFlags>): Action | undefined {
  const action = ACTIONS.find((name) => flags[name] === true);
  if (action === undefined) return undefined;
  const allowed = [action, 'member', 'force', 'json', ...(action === 'undo' ? ['dryRun'] : [])];
  const other = givenIn(flags).find((name) => !allowed.includes(name));
  if (other !== undefined) throw usageError(`${optionName(action)} cannot be combined with ${optionName(other)}`);
  return action;
}

/** An option that may be repeated has an empty list if it is not given. */
function givenIn(flags: Partial<RestoreFlags>): readonly string[] {
  return Object.entries(flags).flatMap(([name, value]) => (Array.isArray(value) && value.length === 0 ? [] : name));
}

/** Undefined without --table. Its other options are refused then, because the whole cluster would be restored instead. */
export function tablesRequestOf(flags: Partial<RestoreFlags>, source: RestoreRequest): TablesRequest | undefined {
  const { table: names = [], as = [], database, excludeObject = [] } = flags;
  if (names.length === 0) {
    const stray = givenIn(flags).find((name) => ['database', 'as', 'excludeObject'].includes(name));
    if (stray !== undefined) throw usageError(`${optionName(stray)} needs --table`);
    return undefined;
  }
  if (database === undefined) throw usageError('--table needs --database');
  if (as.length > 0 && as.length !== names.length) throw usageError('give one --as for each --table, or none');
  const tables = names.map((name, at) => ({ name, as: as[at] }));
  return checkedTablesRequest({ source, database, tables, exclude_objects: excludeObject });
}

function revivedIn({ revive = [] }: Partial<RestoreFlags>): readonly string[] | undefined {
  return revive.length > 0 ? revive : undefined;
}

function optionName(flag: string): string {
  return `--${flag.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function namedMember({ member, overwrite = member }: RestoreFlags): string | undefined {
  if (member === undefined || member === overwrite) return overwrite;
  throw usageError('--overwrite names the member that restores, so leave out --member');
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}

function typedTarget(flags: Partial<RestoreFlags>): Target {
  const { toTime, toLsn, toName, toXid, latest } = flags;
  const given: readonly (readonly [Target['kind'], string | undefined])[] = [
    ['time', toTime],
    ['lsn', toLsn?.trim()],
    ['name', toName],
    ['xid', toXid?.trim()],
    ['latest', latest === true ? '' : undefined],
  ];
  const end = flags.backup === undefined ? undefined : (['backup', flags.backup] as const);
  const [target = end, second] = given.filter(([, value]) => value !== undefined);
  if (target === undefined || second !== undefined)
    throw usageError('give exactly one of --to-time, --to-lsn, --to-name, --to-xid and --latest, or only --backup');
  const [kind, value = ''] = target;
  return { kind, value };
}

export function requestOf(flags: Partial<RestoreFlags>, now: Date, localZone: string): RestoreRequest {
  const { kind, value } = typedTarget(flags);
  return checkedRequest({
    target: { kind, value: kind === 'time' ? parseTypedTime(value, now, localZone) : value },
    exclusive: flags.exclusive,
    timeline: numberOf(flags.timeline),
    backup: kind === 'backup' ? undefined : flags.backup,
    repo: flags.repo,
    repo_time: flags.repoTime && parseTypedTime(flags.repoTime, now, localZone),
    from_cluster: flags.fromCluster,
    take_over_archive: flags.takeOverArchive,
    accept_archive_end: flags.acceptArchiveEnd,
    from_basebackup: flags.fromBasebackup && resolve(flags.fromBasebackup),
    wal_archive: flags.walArchive && resolve(flags.walArchive),
    overwrite: flags.overwrite === undefined ? undefined : true,
    revive: revivedIn(flags),
    inspect: flags.inspect,
    port: numberOf(flags.port),
  });
}
