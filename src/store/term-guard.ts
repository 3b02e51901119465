// Detects answers from a partitioned etcd member. Raft terms only grow, so an answer with a lower term than one already seen comes
// from a member that does not know the newer leader.
import type { Header } from './answers.ts';

/**
 * A deposed etcd leader steps down within an election timeout, a few seconds. A cluster restored from a backup restarts its terms
 * under the same cluster ID, so a lower term is accepted once the higher one has not been seen for this long.
 */
const FORGET_MS = 60_000;

export class TermGuard {
  #clusterId = '';
  #term = 0;
  #seenAtMs = 0;

  isStale(header: Header, nowMs: number): boolean {
    if (header.clusterId !== this.#clusterId || nowMs - this.#seenAtMs > FORGET_MS) return false;
    return header.raftTerm < this.#term;
  }

  /** Call it only for linearizable answers, because a partitioned member keeps increasing its own term. */
  learn(header: Header, nowMs: number): void {
    if (this.isStale(header, nowMs)) return;
    this.#clusterId = header.clusterId;
    this.#term = header.raftTerm;
    this.#seenAtMs = nowMs;
  }
}
