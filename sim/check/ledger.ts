import { decodeFailsafe } from '../../src/core/layout/failsafe-key.ts';
import { decodeSync, NO_SYNC } from '../../src/core/layout/sync-key.ts';
import { recordFromJson } from '../../src/core/layout/fields.ts';
import { type Keys, nameBelow } from '../../src/core/layout/keys.ts';
import { decodeFailover } from '../../src/core/layout/failover-key.ts';
import { decodeMember } from '../../src/core/layout/member-key.ts';
import { isNeverLeader } from '../../src/core/model/tags.ts';
import { containsName, syncSetOf } from '../../src/core/election/sync-set.ts';
import { decodeLast, decodeVote } from '../../src/core/layout/own-keys.ts';
import type { FailoverRequest, Vote, SyncState } from '../../src/core/model/cluster.ts';
import type { WalPosition } from '../../src/core/model/lsn.ts';
import { isStandbyCluster } from '../../src/core/settings/is-standby-cluster.ts';
import type { GrantRequest } from '../../src/ports/peers.ts';
import type { Txn } from '../../src/ports/store.ts';
import { type Change, keyOf, type Lease } from '../keystore/state.ts';

/** One period in which a member held the leader lock, according to etcd's actual state. */
export interface Term {
  readonly term: number;
  readonly name: string;
  readonly lease: Lease | undefined;
  readonly ttlMs: number;
  /** Members whose votes the takeover transaction compared. */
  readonly counted: readonly string[];
  /** An operator's request named this leader as the candidate. */
  readonly isOrdered: boolean;
  /** The lock was acquired in a standby cluster, so no promotion may happen in this term. */
  readonly ofStandby: boolean;
  /** /sync did not name this member when it acquired the lock. */
  readonly isOutsider: boolean;
  /** When the lock was acquired, the previous leader had voted, and had tags that keep it from leading. */
  readonly hadPreviousDeclined: boolean;
  endedAtMs: number | undefined;
  /** The lease expired, as opposed to the key being deleted. */
  hasExpired: boolean;
  /** The leader released the lock because PostgreSQL could not run, and published that. */
  hasResigned?: boolean;
  /** There was no /sync when the term ended. */
  endedAsynchronous?: boolean;
  /** Simulation time after which the leader must not write, based on the last renewal that reached etcd. */
  deadlineAtMs: number;
  /** The same deadline, based on the failsafe grants of all members in /failsafe. */
  grantedUntilMs: number;
  /** By member: until when its latest failsafe grant lets the leader write. */
  readonly grants: Map<string, number>;
}

/** The actual leader and the eligible candidates, derived from the changes in etcd. */
export class Ledger {
  readonly keys: Keys;
  readonly terms: Term[] = [];
  current: Term | undefined;
  sync: SyncState = NO_SYNC;
  syncWrites = 0;
  emptySyncWrites = 0;
  private request: FailoverRequest | undefined;
  /** Names in /failsafe. */
  failsafe: readonly string[] = [];
  /** /config currently has `pause` set. */
  isPaused = false;
  /** /config currently has `standby_cluster` set. */
  isStandbyCluster = false;
  /** The candidate in /failover, unless the request is scheduled. */
  named: string | undefined;
  /** The position that `kornak/last` records as confirmed. */
  confirmedLsn: bigint | undefined;
  private readonly memberTexts = new Map<string, string | undefined>();
  /** The votes in etcd, by member. */
  private readonly votes = new Map<string, Pick<Vote, 'term' | 'position'> | undefined>();
  /** Members with a maintenance marker, which says that their PostgreSQL is unguarded. */
  readonly marks = new Set<string>();
  private readonly leases: ReadonlyMap<string, Lease>;
  private readonly clockRateOf: (name: string) => number;

  constructor(keys: Keys, leases: ReadonlyMap<string, Lease>, clockRateOf: (name: string) => number) {
    this.keys = keys;
    this.leases = leases;
    this.clockRateOf = clockRateOf;
  }

  /** The member has published tags that prevent it from becoming the leader. */
  declines(name: string): boolean {
    return isNeverLeader(decodeMember(this.memberTexts.get(name) ?? '{}').value.tags);
  }

  /** The position in a member's vote to replace the last term, or undefined if there is no such vote. */
  votedAt(name: string): WalPosition | undefined {
    const vote = this.votes.get(name);
    return vote?.term === this.terms.at(-1)?.term ? vote?.position : undefined;
  }

  /** The last term of a member, whether or not it has ended. */
  lastTermOf(name: string): Term | undefined {
    return this.terms.findLast((each) => each.name === name);
  }

  get isSynchronous(): boolean {
    return this.sync.leader !== undefined;
  }

  note(change: Change, nowMs: number): void {
    for (const event of change.events) {
      const key = keyOf(event);
      this.notePause(key, event.kind === 'put' ? event.keyValue.value : undefined);
      if (key === this.keys.leader) this.noteLeader(change, event.kind === 'put' ? event.keyValue : undefined, nowMs);
      if (key === this.keys.failover)
        this.request = event.kind === 'put' ? decodeFailover(event.keyValue.value).value : undefined;
      if (key === this.keys.failsafe) this.noteFailsafe(event.kind === 'put' ? event.keyValue.value : undefined);
      if (key === this.keys.sync)
        this.noteSync(event.kind === 'put' ? decodeSync(event.keyValue.value).value : NO_SYNC);
    }
  }

  /** A keepalive or lease grant, sent at simulation time `sentAtMs`, has reached etcd. */
  noteRenewal(leaseId: string, sentAtMs: number): void {
    const { current } = this;
    if (current === undefined || current.lease?.id !== leaseId) return;
    current.deadlineAtMs = Math.max(
      current.deadlineAtMs,
      sentAtMs + (current.ttlMs * 5) / 6 / this.clockRateOf(current.name),
    );
  }

  /**
   * A member accepted a failsafe request sent at simulation time `sentAtMs`. The leader needs a grant from every
   * member.
   */
  noteGrant(member: string, { name: leader, own }: GrantRequest, sentAtMs: number): void {
    const term = this.terms.find((each) => each.term === own?.term && each.name === leader);
    const grantMs = own?.grantMs ?? 0;
    if (term === undefined || !this.failsafe.includes(leader)) return;
    const untilMs = sentAtMs + (grantMs * 5) / 6 / this.clockRateOf(leader);
    term.grants.set(member, Math.max(untilMs, term.grants.get(member) ?? untilMs));
    const all = this.failsafe.filter((name) => name !== leader).map((name) => term.grants.get(name) ?? 0);
    // A grant is given to a member, which may not know yet that it has re-created its leader key.
    for (const each of this.terms.slice(this.terms.indexOf(term))) {
      if (each.name !== leader) break;
      each.grantedUntilMs = Math.max(each.grantedUntilMs, Math.min(...all));
    }
  }

  private noteSync(sync: SyncState): void {
    this.sync = sync;
    this.syncWrites += 1;
    if (sync.voters.length === 0) this.emptySyncWrites += 1;
  }

  private noteMember(name: string, text: string | undefined): void {
    this.memberTexts.set(name, text);
    const resigned = text?.includes('"resigned"') === true ? decodeMember(text).value.kornak?.resigned : undefined;
    const term = this.terms.findLast((each) => each.term === resigned);
    if (term?.name === name) term.hasResigned = true;
  }

  /** An invalid value changes nothing: a partitioned leader does not see it, and the others keep giving grants. */
  private noteFailsafe(text: string | undefined): void {
    const members = text === undefined ? {} : decodeFailsafe(text).value;
    if (members !== undefined) this.failsafe = Object.keys(members);
  }

  private notePause(key: string, value: string | undefined): void {
    if (key === this.keys.config) {
      const config = recordFromJson(value ?? '');
      this.isPaused = config?.['pause'] === true;
      this.isStandbyCluster = isStandbyCluster(config ?? {});
    }
    if (key === this.keys.failover) {
      const request = value === undefined ? undefined : decodeFailover(value).value;
      this.named = request?.scheduledAt === undefined ? request?.candidate : undefined;
    }
    this.noteOfMember(key, value);
  }

  private noteOfMember(key: string, value: string | undefined): void {
    if (key === this.keys.last) this.confirmedLsn = decodeLast(value ?? '').value?.confirmed?.lsn;
    const member = nameBelow(this.keys.members, key);
    if (member !== undefined) this.noteMember(member, value);
    const voting = nameBelow(this.keys.votes, key);
    if (voting !== undefined) this.votes.set(voting, decodeVote(value ?? '').value);
    const marked = nameBelow(this.keys.unguardedMarks, key);
    if (marked === undefined) return;
    if (value === undefined) this.marks.delete(marked);
    else this.marks.add(marked);
  }

  private hasLastLeaderDeclined(): boolean {
    const name = this.terms.at(-1)?.name;
    return name !== undefined && this.votedAt(name) !== undefined && this.declines(name);
  }

  private noteLeader(
    change: Change,
    key: { readonly value: string; readonly leaseId: string | undefined } | undefined,
    nowMs: number,
  ): void {
    if (this.current !== undefined) {
      this.current.endedAtMs = nowMs;
      this.current.endedAsynchronous = !this.isSynchronous;
      this.current.hasExpired = change.txn === undefined && (this.current.lease?.endsAtMs ?? nowMs) <= nowMs;
    }
    this.current = undefined;
    if (key === undefined) return;
    const lease = key.leaseId === undefined ? undefined : this.leases.get(key.leaseId);
    const ttlMs = lease?.ttlMs ?? 0;
    this.current = {
      term: change.revision,
      name: key.value,
      lease,
      ttlMs,
      counted: votesCompared(change.txn, this.keys),
      isOrdered: this.request?.candidate === key.value,
      ofStandby: this.isStandbyCluster,
      isOutsider: this.sync.leader !== undefined && !containsName(syncSetOf({ sync: { value: this.sync } }), key.value),
      hadPreviousDeclined: this.hasLastLeaderDeclined(),
      endedAtMs: undefined,
      hasExpired: false,
      deadlineAtMs: nowMs + (ttlMs * 5) / 6 / this.clockRateOf(key.value),
      grantedUntilMs: Number.NEGATIVE_INFINITY,
      grants: new Map(),
    };
    this.terms.push(this.current);
  }
}

function votesCompared(txn: Txn | undefined, keys: Keys): readonly string[] {
  const names = (txn?.compares ?? []).map((compare) => nameBelow(keys.votes, compare.key));
  return names.filter((name) => name !== undefined);
}
