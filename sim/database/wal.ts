import { lsn, type WalPosition } from '../../src/core/model/lsn.ts';

/**
 * A range of WAL written by one server. Timelines form a tree: each starts at a position in its parent. Two servers
 * that write the same timeline number from one position create two branches with that number, as on two real disks.
 */
export interface Branch {
  readonly id: number;
  readonly timeline: number;
  readonly parent: Branch | undefined;
  readonly forkLsn: number;
  end: number;
}

/** The end of a server's WAL. It includes everything on the path from the root. */
export interface WalEnd {
  readonly branch: Branch;
  readonly lsn: number;
}

/** Creates and numbers the WAL branches of one run. */
export class Forest {
  private count = 0;

  root(timeline: number, at: number): WalEnd {
    const branch: Branch = { id: this.count++, timeline, parent: undefined, forkLsn: 0, end: at };
    return { branch, lsn: at };
  }

  fork(from: WalEnd, timeline: number): WalEnd {
    const branch: Branch = { id: this.count++, timeline, parent: from.branch, forkLsn: from.lsn, end: from.lsn };
    return { branch, lsn: from.lsn };
  }

  /** Appends a record after `from`. If another server has already written past that position, the WAL forks. */
  append(from: WalEnd, bytes: number): WalEnd {
    const { branch } = from.lsn === from.branch.end ? from : this.fork(from, from.branch.timeline);
    branch.end += bytes;
    return { branch, lsn: branch.end };
  }
}

/** Whether the WAL that ends at `end` includes everything up to `at`. */
export function contains(end: WalEnd, at: WalEnd): boolean {
  let reach = end.lsn;
  let branch: Branch | undefined = end.branch;
  while (branch !== undefined && branch !== at.branch) {
    reach = Math.min(reach, branch.forkLsn);
    branch = branch.parent;
  }
  return branch !== undefined && at.lsn <= reach;
}

/** The position up to which both have the same WAL. */
export function commonLsn(one: WalEnd, other: WalEnd): number {
  const reaches = new Map<Branch, number>();
  let reach = one.lsn;
  for (let branch: Branch | undefined = one.branch; branch !== undefined; branch = branch.parent) {
    reaches.set(branch, reach);
    reach = Math.min(reach, branch.forkLsn);
  }
  reach = other.lsn;
  for (let branch: Branch | undefined = other.branch; branch !== undefined; branch = branch.parent) {
    const shared = reaches.get(branch);
    if (shared !== undefined) return Math.min(shared, reach);
    reach = Math.min(reach, branch.forkLsn);
  }
  return 0;
}

/** The same position, on the branch that contains the last record. */
export function normalized(end: WalEnd): WalEnd {
  let { branch } = end;
  while (branch.parent !== undefined && end.lsn <= branch.forkLsn) branch = branch.parent;
  return branch === end.branch ? end : { branch, lsn: end.lsn };
}

/** The timeline and the end position of the last record. */
export function positionOf(end: WalEnd): WalPosition {
  const { branch } = normalized(end);
  return { timeline: branch.timeline, lsn: lsn(end.lsn) };
}

/** Truncates `end` at `limitLsn`. */
export function cutAt(end: WalEnd, limitLsn: number): WalEnd {
  return end.lsn <= limitLsn ? end : normalized({ branch: end.branch, lsn: limitLsn });
}

export function walEndToText(end: WalEnd): string {
  const { branch } = normalized(end);
  return `${branch.timeline}:${end.lsn.toString(16)}`;
}

/** The forks on the way to `end`, oldest first. */
export function forksOf(end: WalEnd): readonly { readonly timeline: number; readonly lsn: number }[] {
  const forks: { timeline: number; lsn: number }[] = [];
  for (let { branch } = normalized(end); branch.parent !== undefined; branch = branch.parent) {
    if (branch.parent.timeline !== branch.timeline)
      forks.unshift({ timeline: branch.parent.timeline, lsn: branch.forkLsn });
  }
  return forks;
}
