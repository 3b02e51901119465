import type { HistoryEntry } from '../model/cluster.ts';
import type { ControlData, DataDirectory } from '../model/local-postgres.ts';
import { type Lsn, lsnToText, type WalPosition } from '../model/lsn.ts';

/** Where the local WAL ends, and whether it ends with a primary's clean shutdown. */
export interface LocalEnd {
  readonly position: WalPosition;
  readonly cleanPrimary: boolean;
  /** For a cleanly stopped primary: the end of the shutdown checkpoint record that starts at `position`, if known. */
  readonly checkpointEnd?: Lsn | undefined;
}

export interface LeaderLine {
  readonly timeline: number;
  /** The ancestors of the leader's timeline, and where each one ended. */
  readonly history: readonly HistoryEntry[];
}

export type Divergence =
  | { readonly kind: 'none' }
  | { readonly kind: 'diverged'; readonly why: string; readonly forkLsn: Lsn | undefined }
  | { readonly kind: 'unknown'; readonly why: string };

const CRASHED = new Set<string>(['starting up', 'shutting down', 'in crash recovery', 'in production']);

/**
 * The server stopped without a shutdown checkpoint, so only crash recovery can find the end of its WAL. This includes a
 * crashed primary that was started as a standby and never became consistent.
 */
export function isCrashed(control: ControlData): boolean {
  if (CRASHED.has(control.state)) return true;
  return control.state === 'in archive recovery' && !hasRecoveryEnd(control);
}

/** A primary that crashed, as opposed to a base backup, whose pg_control looks the same. */
export function isCrashedPrimary(data: DataDirectory): boolean {
  return data.kind === 'cluster' && data.backupLabel !== true && CRASHED.has(data.control.state);
}

function hasRecoveryEnd({ minRecoveryEndLsn, minRecoveryEndTimeline }: ControlData): boolean {
  return minRecoveryEndLsn !== 0n && minRecoveryEndTimeline !== 0;
}

/** The end of a stopped cluster's WAL according to pg_control; undefined if it needs crash recovery. */
export function localEndOf(control: ControlData): LocalEnd | undefined {
  if (isCrashed(control)) return undefined;
  const checkpoint = { timeline: control.checkpointTimeline, lsn: control.checkpointLsn };
  if (control.state === 'shut down')
    return { position: checkpoint, cleanPrimary: true, checkpointEnd: control.checkpointEndLsn };
  const recovered = { timeline: control.minRecoveryEndTimeline, lsn: control.minRecoveryEndLsn };
  return { position: hasRecoveryEnd(control) ? recovered : checkpoint, cleanPrimary: false };
}

/** Whether the local data has WAL that is not in the leader's history. Follows Patroni's rules for pg_rewind. */
export function judgeDivergence(local: LocalEnd, leader: LeaderLine): Divergence {
  const { timeline } = local.position;
  if (timeline === leader.timeline) return judgeSameTimeline(local);
  if (timeline > leader.timeline)
    return diverged(`local timeline ${timeline} is newer than the leader's timeline ${leader.timeline}`, undefined);
  const { history } = leader;
  const fork = history.find((entry) => entry.timeline === timeline);
  if (fork !== undefined) return judgeAtFork(local, fork);
  const [oldest] = history;
  if (oldest === undefined)
    return { kind: 'unknown', why: `the history of timeline ${leader.timeline} is not known yet` };
  // `max_timelines_history` removes the oldest entries, so nothing is known about timelines before them.
  if (oldest.timeline > timeline)
    return { kind: 'unknown', why: `the history of timeline ${leader.timeline} does not reach back to ${timeline}` };
  return diverged(`timeline ${timeline} is not an ancestor of the leader's timeline ${leader.timeline}`, undefined);
}

/**
 * A standby is on the leader's timeline because it replicates. A former primary got there on its own: either its
 * directory is a copy of the leader's, or a manual promotion and a later term used the same timeline ID. Only the WAL
 * itself shows which.
 */
function judgeSameTimeline({ position, cleanPrimary }: LocalEnd): Divergence {
  if (!cleanPrimary) return { kind: 'none' };
  return {
    kind: 'unknown',
    why: `this member was a primary on timeline ${position.timeline}, which the leader also uses`,
  };
}

function judgeAtFork(local: LocalEnd, fork: HistoryEntry): Divergence {
  const { timeline, lsn } = local.position;
  const left = `but the leader left timeline ${timeline} at ${lsnToText(fork.lsn)}`;
  if (!local.cleanPrimary) {
    return lsn > fork.lsn ? diverged(`local WAL ends at ${lsnToText(lsn)}, ${left}`, fork.lsn) : { kind: 'none' };
  }
  // The leader lacks a shutdown checkpoint that starts at or after the fork, or that does not end exactly at the fork.
  if (lsn >= fork.lsn) return diverged(`this member shut down at ${lsnToText(lsn)}, ${left}`, fork.lsn);
  if (local.checkpointEnd === fork.lsn) return { kind: 'none' };
  const end = local.checkpointEnd === undefined ? 'an unknown position' : lsnToText(local.checkpointEnd);
  return diverged(`the local shutdown checkpoint ends at ${end}, ${left}`, fork.lsn);
}

function diverged(why: string, forkLsn: Lsn | undefined): Divergence {
  return { kind: 'diverged', why, forkLsn };
}
