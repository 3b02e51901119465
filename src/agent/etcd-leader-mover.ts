// Keeps etcd's leadership off the machines that commits depend on (docs/adr/0049). It runs on the leader, beside the HA loop.
import type { Operations } from '../client/record/operations.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import type { Keys } from '../core/layout/keys.ts';
import type { Observation } from '../core/model/observation.ts';
import { isUnfinished } from '../core/operations/record.ts';
import { betterEtcdLeader, healthyRoles, type Roles } from '../core/topology/etcd-leadership.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Store } from '../ports/store.ts';
import type { EtcdLeadership } from '../store/etcd-leadership.ts';
import { logProblem } from './log/log-problem.ts';

const HEALTHY_MS = 60_000;
const CHECK_EVERY_MS = 10_000;
const BETWEEN_MOVES_MS = 600_000;
/** Each attempt can cost etcd an election. The count starts again for another move, or for other roles. */
const ATTEMPTS_MAX = 3;
/** How long no move must be needed before the count of attempts starts again. A shorter break can be the effect of an attempt. */
const FORGET_MS = 3_600_000;
const RENEW_EVERY_MS = 200;
/** The new etcd leader may reset the leases shortly after the old one has confirmed the transfer. */
const RENEW_AFTER_MS = 1_000;
const BUDGET = { budgetMs: 1_000 };

interface MoverParts {
  readonly isEnabled: () => boolean;
  readonly etcd: Pick<EtcdLeadership, 'lastSeen' | 'isHealthyUnder' | 'transfer'>;
  readonly store: Pick<Store, 'range' | 'grantLease' | 'txn' | 'keepAlive'>;
  readonly keys: Keys;
  readonly operations: Pick<Operations, 'list'>;
  readonly clock: Clock;
  readonly log: Pick<Log, 'log'>;
}

interface Move {
  readonly from: string;
  readonly to: string;
  readonly roles: Roles;
}

export class EtcdLeaderMover {
  readonly #parts: MoverParts;
  /** It is replaced whenever a role changes. */
  #wanted: Move | undefined;
  #healthySinceMs = 0;
  /** The move that was wanted last, as JSON. */
  #counted = { move: '', wantedMs: 0, attempts: 0 };
  /** Infinity during a check. */
  #checkAtMs = 0;

  constructor(parts: MoverParts) {
    this.#parts = parts;
  }

  /** Call it after every cycle. It makes no request while etcd's leader is well placed. */
  look(observation: Observation): void {
    const wanted = this.#wantedMove(observation);
    if (JSON.stringify(wanted) !== JSON.stringify(this.#wanted)) {
      this.#wanted = wanted;
      this.#healthySinceMs = observation.nowMs;
    }
    if (this.#wanted === undefined) return;
    const move = JSON.stringify(wanted);
    const { nowMs } = observation;
    const isSame = move === this.#counted.move && nowMs - this.#counted.wantedMs < FORGET_MS;
    this.#counted = { move, wantedMs: nowMs, attempts: isSame ? this.#counted.attempts : 0 };
    if (this.#counted.attempts < ATTEMPTS_MAX && nowMs >= this.#checkAtMs) void this.#check(this.#wanted);
  }

  #wantedMove(observation: Observation): Move | undefined {
    const roles = this.#parts.isEnabled() ? healthyRoles(observation) : undefined;
    const seen = roles && this.#parts.etcd.lastSeen();
    if (roles === undefined || seen === undefined) return undefined;
    const to = betterEtcdLeader(roles, seen.leader, seen.members);
    return to === undefined ? undefined : { from: seen.leader, to, roles };
  }

  async #check(move: Move): Promise<void> {
    const { etcd, clock, log } = this.#parts;
    this.#checkAtMs = Infinity;
    try {
      const isHealthy = await etcd.isHealthyUnder(move.from);
      if (isHealthy && clock.bootMs() - this.#healthySinceMs < HEALTHY_MS) return;
      this.#healthySinceMs = clock.bootMs();
      if (isHealthy && (await this.#claim(move)) && this.#wanted === move) await this.#transfer(move);
    } catch (error) {
      logProblem(log, 'WARNING', AGENT_ERRORS.etcdLeaderNotMoved({ member: move.to, reason: reasonOf(error) }));
    } finally {
      this.#checkAtMs = clock.bootMs() + CHECK_EVERY_MS;
    }
  }

  /** Each attempt leaves a key that expires, so that the limit also holds across failovers and agent restarts. */
  async #claim({ from, to }: Move): Promise<boolean> {
    const { store, keys, operations } = this.#parts;
    const key = keys.etcdLeaderMove;
    const last = await store.range(key, BUDGET);
    if (last.kind !== 'ok' || last.keyValues.length > 0 || (await operations.list()).some(isUnfinished)) return false;
    const lease = await store.grantLease(BETWEEN_MOVES_MS, BUDGET);
    if (lease.kind !== 'alive') return false;
    const put = { kind: 'put', key, value: JSON.stringify({ version: 1, from, to }), leaseId: lease.leaseId } as const;
    const outcome = await store.txn({ compares: [{ target: 'create', key, revision: 0 }], success: [put] }, BUDGET);
    return outcome.kind === 'done';
  }

  /**
   * A cut-off standby judges the leader by the age of its lease, and a transfer can delay a renewal, so the lease is renewed more
   * often meanwhile (docs/adr/0020). These renewals do not move the guard's deadline.
   */
  async #transfer({ from, to, roles }: Move): Promise<void> {
    const { etcd, store, clock, log } = this.#parts;
    this.#counted.attempts += 1;
    let untilMs = Infinity;
    const renew = (): void => {
      void store.keepAlive(roles.leaseId, BUDGET);
      if (clock.bootMs() < untilMs) clock.after(RENEW_EVERY_MS, renew);
    };
    renew();
    const reason = await etcd.transfer(from, to).catch(reasonOf);
    untilMs = clock.bootMs() + RENEW_AFTER_MS;
    if (reason !== undefined) logProblem(log, 'WARNING', AGENT_ERRORS.etcdLeaderNotMoved({ member: to, reason }));
    else log.log('INFO', `moved etcd's leadership from ${from} to ${to}, which shortens the outage if ${from} fails`);
  }
}
