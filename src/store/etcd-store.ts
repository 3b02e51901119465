// Implements the `Store` port with etcd v3's JSON gateway. It never logs, and its error texts contain no secrets.
import type {
  Budget,
  LeaseAnswer,
  LeaseId,
  LeaseRemaining,
  RangeAnswer,
  Revision,
  Store,
  Txn,
  TxnOutcome,
  Unanswered,
  Watch,
  WatchSink,
} from '../ports/store.ts';
import { headerFrom, keyValuesFrom, leaseTimesFrom, txnAnswerFrom } from './answers.ts';
import { EtcdLeadership } from './etcd-leadership.ts';
import type { EtcdOptions } from './etcd-options.ts';
import { EtcdWatch } from './etcd-watch.ts';
import { concernsOneMember, isLeaseNotFound, isQuotaExceeded } from './gateway-error.ts';
import type { Reply } from './gateway-reply.ts';
import { Gateway } from './gateway.ts';
import { HttpLine } from './http-line.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { isRecord } from '../core/basics/json-record.ts';
import { listFrom } from './json-record.ts';
import { prefixRange } from './key-range.ts';
import { Login } from './login.ts';
import { PairedWatch } from './paired-watch.ts';
import { Rotation, type Try } from './rotation.ts';
import { TermGuard } from './term-guard.ts';
import { comparesBrokenBy, isReadOnly, txnRequest } from './txn-request.ts';

/** Long enough for an idle member to make few requests. The check that the endpoint is up to date runs half as often. */
const PROBE_EVERY_MS = 5_000;

interface Call {
  readonly path: string;
  readonly body: JsonRecord;
  readonly budgetMs: number;
  /** False for a write. It is sent at most once, and its response is trusted in any raft term, because a majority agreed to it. */
  readonly mayRepeat: boolean;
  /** Answered by consensus, not from one member's local state. */
  readonly isLinearizable: boolean;
}

type Asked<T> =
  | { readonly kind: 'answer'; readonly value: T; readonly revision: Revision; readonly sentAtMs: number }
  | { readonly kind: 'rejected'; readonly why: string }
  | { readonly kind: 'spent'; readonly sent: boolean; readonly why: string };

export class EtcdStore implements Store {
  readonly leadership = new EtcdLeadership((...call) => this.#callMember(...call));
  readonly #options: EtcdOptions;
  readonly #login = new Login(undefined);
  #gateways: readonly Gateway[];
  readonly #rotation: Rotation;
  readonly #terms = new TermGuard();
  readonly #watches = new Set<EtcdWatch | PairedWatch>();

  /** Does not connect yet. `options.endpoints` must not be empty. */
  constructor(options: EtcdOptions) {
    this.#options = options;
    this.logInAs(options);
    const [first, ...others] = options.endpoints.map((endpoint) => this.#gatewayTo(endpoint));
    if (first === undefined) throw new Error('no etcd endpoint is configured');
    this.#gateways = [first, ...others];
    this.#rotation = new Rotation([first, ...others], options.clock);
  }

  /** Takes effect at the next login. */
  logInAs({ username, password }: Pick<EtcdOptions, 'username' | 'password'>): void {
    this.#login.credentials = username === undefined ? undefined : { username, password: password ?? '' };
  }

  /** Replaces the endpoints, keeping the connections to those that remain. An empty list is ignored. */
  useEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0) return;
    const before = this.#gateways;
    const origins = [...new Set(endpoints.map((endpoint) => new URL(endpoint).origin))];
    this.#gateways = origins.map((origin) => before.find(({ name }) => name === origin) ?? this.#gatewayTo(origin));
    this.#rotation.replace(this.#gateways);
    for (const gateway of before) if (!this.#gateways.includes(gateway)) gateway.line.close();
  }

  /** etcd's member list, not decoded. Undefined if no endpoint answers. */
  async members(budget: Budget): Promise<unknown> {
    const reply = await this.#administer('/cluster/member/list', budget);
    return reply?.kind === 'ok' ? reply.body['members'] : undefined;
  }

  /** The ID of the etcd member that answers at `endpoint`. Undefined if none does. */
  async memberIdAt(endpoint: string, { budgetMs }: Budget): Promise<unknown> {
    const gateway = this.#gatewayTo(endpoint);
    const reply = await gateway.call('/cluster/member/list', {}, this.#options.clock.bootMs() + budgetMs);
    gateway.line.close();
    return reply.kind === 'ok' && isRecord(reply.body['header']) ? reply.body['header']['member_id'] : undefined;
  }

  /**
   * Whether etcd refuses writes because it has reached its quota. Undefined if etcd does not answer.
   * `ownKey` is any key that this client may write. It is never changed.
   */
  async isFull(ownKey: string, budget: Budget): Promise<boolean | undefined> {
    const status = await this.#administer('/maintenance/status', budget);
    if (status === undefined) return undefined;
    if (status.kind === 'ok') return (listFrom(status.body['errors']) ?? []).some(isSpaceAlarm);
    // Newer versions show their status only to root. A full etcd also refuses a write whose condition cannot hold.
    const never = { target: 'create', key: ownKey, revision: Number.MAX_SAFE_INTEGER } as const;
    const outcome = await this.txn({ compares: [never], success: [{ kind: 'put', key: ownKey, value: '' }] }, budget);
    if (!('why' in outcome)) return false;
    return isQuotaExceeded(outcome.why) ? true : undefined;
  }

  /** A call without arguments that changes nothing. Undefined if no endpoint answers. */
  async #administer(path: string, { budgetMs }: Budget): Promise<Reply | undefined> {
    const ending = await this.#rotation.spend<Reply>({ budgetMs, mayRepeat: true }, async (gateway, deadlineMs) => {
      const reply = await gateway.call(path, {}, deadlineMs);
      if (reply.kind === 'failed') return { kind: 'next', sent: reply.sent, why: reply.why };
      if (reply.kind === 'ok') this.leadership.note(reply.body);
      return { kind: 'final', value: reply };
    });
    return ending.kind === 'final' ? ending.value : undefined;
  }

  /** Calls one of the endpoints in use. Any other address that etcd advertises might get the password without TLS. */
  #callMember(url: string, path: string, body: JsonRecord, budgetMs: number): Promise<Reply> {
    const gateway = this.#gateways.find(({ name }) => name === new URL(url).origin);
    if (gateway !== undefined) return gateway.call(path, body, this.#options.clock.bootMs() + budgetMs);
    return Promise.resolve({ kind: 'failed', sent: false, why: `${url} is not one of the etcd endpoints` });
  }

  #gatewayTo(endpoint: string): Gateway {
    const { tls, clock, versionPrefix } = this.#options;
    return new Gateway(new HttpLine(endpoint, tls, clock), this.#login, versionPrefix);
  }

  /** Closes all connections and watches. Calls in progress end as unanswered or unknown. */
  close(): void {
    this.#rotation.close();
    for (const watch of this.#watches) watch.close();
    for (const gateway of this.#gateways) gateway.line.close();
  }

  async range(
    prefix: string,
    { budgetMs, isKeysOnly }: Budget & { readonly isKeysOnly?: true },
  ): Promise<RangeAnswer | Unanswered> {
    const call = {
      path: '/kv/range',
      body: { ...prefixRange(prefix), ...(isKeysOnly && { keys_only: true }) },
      budgetMs,
      mayRepeat: true,
      isLinearizable: true,
    };
    const asked = await this.#ask(call, keyValuesFrom);
    return asked.kind === 'answer'
      ? { kind: 'ok', revision: asked.revision, keyValues: asked.value }
      : unanswered(asked.why);
  }

  async txn(txn: Txn, { budgetMs }: Budget): Promise<TxnOutcome> {
    const endMs = this.#options.clock.bootMs() + budgetMs;
    const call = { path: '/kv/txn', body: txnRequest(txn), budgetMs, mayRepeat: isReadOnly(txn), isLinearizable: true };
    const asked = await this.#ask(call, (body) => txnAnswerFrom(body, txn));
    if (asked.kind === 'answer') {
      return { kind: asked.value.kind, revision: asked.revision, reads: asked.value.reads, sentAtMs: asked.sentAtMs };
    }
    const mayBeApplied =
      asked.kind === 'spent' ? asked.sent : isQuotaExceeded(asked.why) && !(await this.#hadNoEffect(txn, endMs));
    return { kind: mayBeApplied ? 'unknown' : 'notDone', why: asked.why };
  }

  /**
   * A quota error is final: etcd has applied the write already or never will, so a read can prove that it has not.
   * Without that proof, every write to a full etcd would stay unknown, and no later write could settle it.
   */
  async #hadNoEffect(txn: Txn, endMs: number): Promise<boolean> {
    const compares = comparesBrokenBy(txn);
    if (compares.length === 0) return false;
    const check = await this.txn({ compares, success: [] }, { budgetMs: endMs - this.#options.clock.bootMs() });
    return check.kind === 'done';
  }

  /** An unanswered request may leave an unused lease behind, which then expires. */
  async grantLease(ttlMs: number, { budgetMs }: Budget): Promise<LeaseAnswer> {
    const body = { TTL: String(Math.ceil(ttlMs / 1000)) };
    const call = { path: '/lease/grant', body, budgetMs, mayRepeat: true, isLinearizable: true };
    const asked = await this.#ask(call, (answer) => {
      const lease = leaseTimesFrom(answer);
      return lease?.ttlMs === undefined ? undefined : { leaseId: lease.leaseId, ttlMs: lease.ttlMs };
    });
    return asked.kind === 'answer'
      ? { kind: 'alive', ...asked.value, sentAtMs: asked.sentAtMs }
      : unanswered(asked.why);
  }

  async keepAlive(leaseId: LeaseId, { budgetMs }: Budget): Promise<LeaseAnswer> {
    const call = { path: '/lease/keepalive', body: { ID: leaseId }, budgetMs, mayRepeat: true, isLinearizable: false };
    const asked = await this.#ask(call, (answer) => {
      const lease = leaseTimesFrom(answer);
      return lease?.leaseId === leaseId ? { ttlMs: lease.ttlMs ?? 0 } : undefined;
    });
    if (asked.kind !== 'answer') return unanswered(asked.why);
    // etcd omits the TTL if the lease is gone.
    const { ttlMs } = asked.value;
    return ttlMs > 0 ? { kind: 'alive', leaseId, ttlMs, sentAtMs: asked.sentAtMs } : { kind: 'gone' };
  }

  async revokeLease(leaseId: LeaseId, { budgetMs }: Budget): Promise<{ readonly kind: 'done' } | Unanswered> {
    const call = { path: '/lease/revoke', body: { ID: leaseId }, budgetMs, mayRepeat: true, isLinearizable: true };
    const asked = await this.#ask(call, () => 'revoked');
    const isGone = asked.kind === 'answer' || (asked.kind === 'rejected' && isLeaseNotFound(asked.why));
    return isGone ? { kind: 'done' } : unanswered(asked.why);
  }

  async leaseRemaining(leaseId: LeaseId, { budgetMs }: Budget): Promise<LeaseRemaining> {
    const call = { path: '/lease/timetolive', body: { ID: leaseId }, budgetMs, mayRepeat: true, isLinearizable: false };
    const asked = await this.#ask(call, (answer) => {
      const lease = leaseTimesFrom(answer);
      return lease?.leaseId === leaseId ? lease : undefined;
    });
    if (asked.kind !== 'answer') return unanswered(asked.why);
    const { ttlMs, grantedMs } = asked.value;
    // In this response, a missing TTL means less than a second, and -1 means that the lease is gone.
    if ((ttlMs ?? 0) < 0 || grantedMs === undefined) return { kind: 'gone' };
    return { kind: 'alive', remainingMs: ttlMs ?? 0, grantedMs, sentAtMs: asked.sentAtMs };
  }

  watch(prefix: string, afterRevision: Revision, sink: WatchSink): Watch {
    const Kind = this.#options.pairsWatches === true ? PairedWatch : EtcdWatch;
    const watch: EtcdWatch | PairedWatch = new Kind({ prefix, afterRevision }, sink, {
      rotation: this.#rotation,
      clock: this.#options.clock,
      probeEveryMs: this.#options.probeEveryMs ?? PROBE_EVERY_MS,
      onClose: () => this.#watches.delete(watch),
    });
    this.#watches.add(watch);
    return watch;
  }

  async #ask<T>(call: Call, decode: (body: JsonRecord) => T | undefined): Promise<Asked<T>> {
    const ending = await this.#rotation.spend(call, (gateway, deadlineMs) =>
      this.#try(call, decode, gateway, deadlineMs),
    );
    if (ending.kind === 'spent') return ending;
    for (const watch of this.#watches) watch.follow();
    return ending.value;
  }

  async #try<T>(
    call: Call,
    decode: (body: JsonRecord) => T | undefined,
    gateway: Gateway,
    deadlineMs: number,
  ): Promise<Try<Asked<T>>> {
    const reply = await gateway.call(call.path, call.body, deadlineMs);
    if (reply.kind === 'rejected') return afterRejection(gateway, reply.why);
    if (reply.kind === 'failed') return { kind: 'next', sent: reply.sent, why: reply.why };
    // Keepalive is a streaming call, so its single response is wrapped in `result`.
    const body = isRecord(reply.body['result']) ? reply.body['result'] : reply.body;
    const header = headerFrom(body['header']);
    const value = header && decode(body);
    if (header === undefined || value === undefined) {
      return { kind: 'next', sent: true, why: 'invalid response' };
    }
    const nowMs = this.#options.clock.bootMs();
    if (call.mayRepeat && this.#terms.isStale(header, nowMs)) {
      return {
        kind: 'next',
        sent: true,
        why: `partitioned from the etcd cluster (raft term ${header.raftTerm} is outdated)`,
      };
    }
    if (call.isLinearizable) {
      this.#terms.learn(header, nowMs);
      gateway.currentAtMs = nowMs;
    }
    return { kind: 'final', value: { kind: 'answer', value, revision: header.revision, sentAtMs: reply.sentAtMs } };
  }
}

function afterRejection(gateway: Gateway, why: string): Try<Asked<never>> {
  if (concernsOneMember(why)) return { kind: 'next', sent: false, why };
  return { kind: 'final', value: { kind: 'rejected', why: `${gateway.name}: ${why}` } };
}

function isSpaceAlarm(error: unknown): boolean {
  return typeof error === 'string' && error.includes('NOSPACE');
}

function unanswered(why: string): Unanswered {
  return { kind: 'unanswered', why };
}
