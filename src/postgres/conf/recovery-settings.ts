import type { FollowTarget } from '../../core/model/job.ts';
import { parameterText } from '../../core/settings/parameter-text.ts';
import { isRecoveryParameter } from '../../core/settings/recovery-parameters.ts';
import { primaryConninfo } from '../sql/conninfo.ts';
import type { PostgresOptions } from '../options.ts';
import { confLine, settingIn } from './postgresql-conf.ts';

/** A target in an included file would stop a standby short of following. */
export const NO_TARGET: Readonly<Record<string, string>> = {
  ...Object.fromEntries(['', '_lsn', '_name', '_time', '_xid'].map((what) => [`recovery_target${what}`, ''])),
  recovery_target_timeline: 'latest',
};
const OURS = /^(recovery_target.*|primary_conninfo|primary_slot_name|standby_mode)$/i;

/** What is streamed from, as PostgreSQL reads it; both empty: from nobody. */
export interface UpstreamTexts {
  readonly conninfo: string;
  readonly slot: string;
}

export function upstreamTexts(
  options: PostgresOptions,
  follow: FollowTarget | undefined,
  majorVersion: number,
): UpstreamTexts {
  const conninfo = follow === undefined ? '' : primaryConninfo(options, follow, majorVersion);
  return { conninfo, slot: follow?.slot ?? '' };
}

/** Of a standby cluster. */
export interface RemoteRecovery {
  /** What its section sets, which goes before what is configured here; undefined: there is none. */
  readonly overrides: Readonly<Record<string, string>> | undefined;
  /** The recovery block so far; none, where it is another server's or this one is given a member to follow. */
  readonly before: readonly string[];
}

/** A comment to PostgreSQL. */
const REMOTE_ARCHIVE = '# standby_cluster.restore_command';

/**
 * The recovery block of a standby. Without an upstream primary_conninfo is written empty, so that one in another file does
 * not come to life. The other cluster's archive outlasts the section that named it: a promotion is to take all that is there.
 */
export function recoveryLines(
  options: PostgresOptions,
  fromParameters: ReadonlyMap<string, string>,
  { conninfo, slot }: UpstreamTexts,
  { overrides, before }: RemoteRecovery = { overrides: undefined, before: [] },
): readonly string[] {
  const given = fromParameters.size > 0 ? fromParameters : textsOf(options.recoveryConf ?? {});
  const lines = new Map([...given].filter(([name]) => isRecoveryParameter(name) && !OURS.test(name)));
  for (const [name, text] of Object.entries(overrides ?? {})) lines.set(name, text);
  const remote = overrides === undefined ? settingIn(before, REMOTE_ARCHIVE) : overrides['restore_command'];
  if (remote !== undefined) lines.set(REMOTE_ARCHIVE, remote);
  if (remote !== undefined && overrides === undefined)
    lines.set('restore_command', firstOf([remote, lines.get('restore_command') ?? '']));
  for (const [name, text] of Object.entries(NO_TARGET)) lines.set(name, text);
  lines.set('primary_conninfo', conninfo);
  lines.set('primary_slot_name', slot);
  return linesOf(lines);
}

/** Each as it is, apart from the others. What one ends with is not passed on: above 125, as of ssh to a lost site, would end the server. */
function firstOf(commands: readonly string[]): string {
  const apart = commands.filter((text) => text !== '').map((text) => `(eval '${text.replaceAll("'", `'"'"'`)}')`);
  return [...new Set(apart), 'exit 1'].join(' || ');
}

export function namesRemoteArchive(lines: readonly string[]): boolean {
  return settingIn(lines, REMOTE_ARCHIVE) !== undefined;
}

/**
 * The recovery block of a primary. Nothing of it acts there, but without the targets that it had as a standby PostgreSQL would
 * say of one that was promoted that it needs a restart.
 */
export function primaryLines(): readonly string[] {
  return linesOf(new Map(Object.entries(NO_TARGET)));
}

function linesOf(texts: ReadonlyMap<string, string>): readonly string[] {
  return [...texts].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([name, text]) => confLine(name, text));
}

function textsOf(values: Readonly<Record<string, unknown>>): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const [name, value] of Object.entries(values)) {
    const text = parameterText(value);
    if (text !== undefined) texts.set(name.toLowerCase(), text);
  }
  return texts;
}
