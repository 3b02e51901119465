import type { FollowTarget } from '../../../core/model/job.ts';
import { parameterText } from '../../../core/settings/parameter-text.ts';
import { isRecoveryParameter } from '../../../core/settings/recovery-parameters.ts';
import { singleQuoted } from '../../../system/shell-quote.ts';
import { primaryConninfo } from '../sql/conninfo.ts';
import type { PostgresOptions } from '../base/options.ts';
import { confLine, settingIn } from './postgresql-conf.ts';

/** Clears any recovery target in an included file, which would stop a standby from following its upstream. */
export const NO_TARGET: Readonly<Record<string, string>> = {
  ...Object.fromEntries(['', '_lsn', '_name', '_time', '_xid'].map((what) => [`recovery_target${what}`, ''])),
  recovery_target_timeline: 'latest',
};
const OURS = /^(recovery_target.*|primary_conninfo|primary_slot_name|standby_mode)$/i;

/** The values of primary_conninfo and primary_slot_name. Both are empty if there is no upstream. */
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

/** Recovery settings of a standby cluster. */
export interface RemoteRecovery {
  /**
   * Settings from the standby_cluster section, which override the local ones. undefined if there is no such section.
   */
  readonly overrides: Readonly<Record<string, string>> | undefined;
  /** The current recovery block. Empty if it was copied from another server, or if this one now follows a member. */
  readonly before: readonly string[];
}

/** PostgreSQL reads this line as a comment. */
const REMOTE_ARCHIVE = '# standby_cluster.restore_command';

/**
 * The recovery block of a standby. Without an upstream, primary_conninfo is written empty to override other files. The
 * remote restore_command is kept after standby_cluster is removed, so that a promotion replays that entire archive.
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

/**
 * Tries each command unchanged, in its own subshell. Exit codes are not passed on: one above 125, such as that of ssh
 * to a lost site, would stop the server.
 */
function firstOf(commands: readonly string[]): string {
  const apart = commands.filter((text) => text !== '').map((text) => `(eval ${singleQuoted(text)})`);
  return [...new Set(apart), 'exit 1'].join(' || ');
}

export function namesRemoteArchive(lines: readonly string[]): boolean {
  return settingIn(lines, REMOTE_ARCHIVE) !== undefined;
}

/**
 * The recovery block of a primary. It has no effect there, but if the recovery targets were removed, PostgreSQL would
 * report a pending restart after a promotion.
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
