// What the postmaster's children are, from their process titles. This works when the server runs no query.
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { childPids, title } from '../../../system/process-table.ts';

export interface SessionOwner {
  readonly user?: string | undefined;
  readonly database?: string | undefined;
}

export interface ServerChild extends SessionOwner {
  /** Whether it does PostgreSQL's own work, such as replay, archiving or vacuum. An extension's worker does not. */
  readonly isService: boolean;
}

const SERVICE =
  /^(startup|checkpointer|background writer|wal(writer|receiver|summarizer)|archiver|logger|stats collector|io worker|autovacuum|logical replication|slotsync)\b/;
const CLIENT = /^(.+?) (?:\[local\]|\S+\(\d+\))(?: |$)/;

/** Undefined for a process that has not set its title yet. */
export function childFromTitle(text: string): ServerChild | undefined {
  // The optional part is cluster_name.
  const role = /^postgres: (?:.*?: )?(.+)/.exec(text)?.[1];
  if (role === undefined) return undefined;
  const names = CLIENT.exec(role)?.[1]?.split(' ');
  if (names === undefined) return { isService: SERVICE.test(role) };
  if (names[0] === 'walsender') return { isService: true };
  // A name with a space makes the title ambiguous.
  return names.length === 2 ? { isService: false, user: names[0], database: names[1] } : { isService: false };
}

/** A parallel worker has the owner of its session. */
export function childOf(pid: number): ServerChild | undefined {
  const text = titleOf(pid);
  const leader = /: parallel worker for PID (\d+)$/.exec(text)?.[1];
  return childFromTitle(leader === undefined ? text : titleOf(Number(leader)));
}

export function isCheckpointer(pid: number): boolean {
  return /^postgres: (?:.*?: )?checkpointer\b/.test(titleOf(pid)) && childOf(pid)?.isService === true;
}

function titleOf(pid: number): string {
  return Buffer.from(title(pid), 'latin1').toString();
}

/** The children by process ID. Only those that are not in `known` cost a read. */
export function serverChildren(
  postmaster: PostmasterId,
  known: ReadonlyMap<number, ServerChild> | undefined,
): ReadonlyMap<number, ServerChild> {
  return new Map(
    childPids(postmaster).flatMap((pid) => {
      const child = known?.get(pid) ?? childOf(pid);
      return child === undefined ? [] : [[pid, child] as const];
    }),
  );
}
