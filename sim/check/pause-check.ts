import { containsName } from '../../src/core/election/sync-set.ts';
import type { GuardState } from '../../src/ports/guard.ts';
import { priorityOf } from '../database/sync-names.ts';
import type { PgHost } from '../database/world.ts';
import { type Change, keyOf } from '../keystore/state.ts';
import type { Ledger } from './ledger.ts';

/** Within this time every reachable agent has seen a maintenance marker, and any pending fence has finished. */
const SETTLED_MS = 3000;

export interface PauseContext {
  readonly ledger: () => Ledger;
  readonly nowMs: () => number;
  readonly hosts: ReadonlyMap<string, PgHost>;
  /** `away`: the guard was killed, and its last deadline has not passed yet. */
  readonly guardOf: (name: string) => GuardState['kind'] | 'away';
  /** The member's agent has run without interruption for `lengthMs`, and its guard has not just resumed. */
  readonly isSettled: (name: string, lengthMs: number) => boolean;
  readonly fail: (invariant: string, text: string) => void;
}

/** Checks I9: maintenance mode has no automatic role change and no fencing, and unguarded writes need a marker. */
export class PauseCheck {
  private readonly context: PauseContext;
  private pausedSinceMs: number | undefined;

  constructor(context: PauseContext) {
    this.context = context;
  }

  /** Call before the ledger records the change, because a takeover also clears the /failover request. */
  checkTerm(change: Change): void {
    const ledger = this.context.ledger();
    this.notePause(ledger.isPaused);
    for (const event of change.events) {
      if (keyOf(event) === ledger.keys.leader && event.kind === 'put') this.checkTaker(event.keyValue.value, ledger);
    }
  }

  /** Whether the host is known to be unguarded, so that no deadline applies to its writes. */
  isExcused(host: PgHost): boolean {
    return host.server?.isByHand === true || this.context.ledger().marks.has(host.name);
  }

  checkWrite(host: PgHost): void {
    // Once the guard is armed, the agent manages this server like any other.
    if (host.server !== undefined && this.context.guardOf(host.name) === 'armed') host.server.isByHand = false;
    if (this.context.guardOf(host.name) === 'disarmed' && !this.isExcused(host))
      this.context.fail('I9', `${host.name} accepts a write without a guard, and without a maintenance marker`);
  }

  /** A maintenance marker proves that the agent knew about maintenance mode. */
  checkFenced(host: PgHost): void {
    const { ledger, nowMs, fail } = this.context;
    const { isPaused, marks } = ledger();
    this.notePause(isPaused);
    if (!isPaused || !marks.has(host.name) || host.server?.role !== 'primary') return;
    // If the agent or the guard was stopped between writing the marker and disarming, the guard is still armed.
    const isSettled = this.context.isSettled(host.name, SETTLED_MS);
    if (!isSettled || nowMs() - (this.pausedSinceMs ?? nowMs()) < SETTLED_MS) return;
    fail('I9', `${host.name} is fenced in maintenance mode`);
  }

  private notePause(isPaused: boolean): void {
    if (!isPaused) this.pausedSinceMs = undefined;
    else this.pausedSinceMs ??= this.context.nowMs();
  }

  private checkTaker(name: string, ledger: Ledger): void {
    if (ledger.named === name || this.isPrimary(name)) return;
    const { fail } = this.context;
    if (ledger.isPaused && !this.keepsRole(name, ledger))
      fail('I9', `${name} acquires the leader lock in maintenance mode as a standby, without a request`);
    const last = ledger.terms.at(-1)?.name;
    if (last !== undefined && last !== name && ledger.marks.has(last) && this.commitsWithout(last, name, ledger))
      fail('I9', `${name} acquires the leader lock while ${last}, unguarded, runs as a primary`);
  }

  /** A standby leader follows the source. A primary that an operator stopped while its request was in flight still has its marker. */
  private keepsRole(name: string, ledger: Ledger): boolean {
    const server = this.context.hosts.get(name)?.server;
    if (server === undefined) return ledger.marks.has(name);
    return ledger.isStandbyCluster && server.follow?.remote !== undefined;
  }

  /** If it waits for the taker, or only for members of /sync, I1 and I2 check instead that it acknowledges nothing more. */
  private commitsWithout(primary: string, taker: string, { sync }: Ledger): boolean {
    const names = this.context.hosts.get(primary)?.server?.sync.names;
    const waitsForVoters = names?.names.every((name) => containsName(sync.voters, name)) === true;
    return this.isPrimary(primary) && priorityOf(names, taker) === 0 && !waitsForVoters;
  }

  private isPrimary(name: string): boolean {
    return this.context.hosts.get(name)?.server?.role === 'primary';
  }
}
