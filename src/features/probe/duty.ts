// Chooses the member that probes. A replica is preferred: it sees the primary fail, and spares it the client's half of each login.
import { backOffMs } from '../../core/model/back-off.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { type FeatureContext, type HeldKey, JITTER_MS, type LocalMember } from '../feature.ts';
import { runningPrimary } from '../routing/members.ts';
import { Prober } from './prober.ts';
import { readPassword } from './repair.ts';

const LEASE_MS = 8_000;
/** A dead prober's key can stay this long, because an election in etcd starts its lease again. */
const KEY_OUTLIVES_MS = 2 * LEASE_MS;
const TICK_MS = 500;
/** A member that is less suited leaves a vacancy to the streaming replicas for this long. */
const DEFER_MS = 3_000;
/** It offers them the work again at growing intervals. They may still be starting, or have the probe off. */
const OFFER_FIRST_MS = 15_000;
const OFFER_MAX_MS = 600_000;
const PASSWORD_RETRY_MS = 2_000;
const QUIET_FAILURES = 4;
/** A standby cluster may never receive the probe's database, and each attempt adds a line to the server's log. */
const PASSWORD_RETRY_MAX_MS = 60_000;

function streamingReplicas({ members, leader }: ClusterView): readonly string[] {
  return members
    .filter(({ name, data }) => name !== leader?.name && data.replicationState === 'streaming')
    .map(({ name }) => name);
}

export class Duty {
  prober: Prober | undefined;
  /** Until when another member is known to have probed, on the wall clock. */
  probedUntilMs = 0;
  readonly #context: FeatureContext<'probe'>;
  readonly #member: LocalMember;
  #held: HeldKey | undefined;
  /** The last offer, until another member accepts one. */
  #offer: { readonly replicas: string; readonly atMs: number; readonly count: number } | undefined;
  #vacantSinceMs: number | undefined;
  /** The prober's key, and since when it has been seen without interruption. */
  #watched: { readonly revision: number; readonly sinceMs: number } | undefined;
  #passwordRead = { notBeforeMs: 0, failures: 0 };

  constructor(context: FeatureContext<'probe'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
  }

  /** Call it regularly. Without etcd, the prober continues and no other member starts. */
  async review(): Promise<void> {
    const { view, isCurrent } = this.#context.cluster();
    if (!this.#context.settings().isEnabled) return this.resign();
    if (!isCurrent) this.#watched = undefined;
    if (view === undefined || !isCurrent) return;
    if (this.prober !== undefined && this.#held?.lost.aborted === false) return this.#continue(this.prober, view);
    const key = this.#context.keys.get('prober');
    if (key?.value['member'] === undefined) return this.#apply(view);
    if (key.value['member'] !== this.#context.name) {
      this.prober = undefined;
      this.#offer = undefined;
    }
    this.#vacantSinceMs = undefined;
    this.#watch(key.revision);
  }

  /** Stores how far the history reaches, and releases the key. */
  async resign(): Promise<void> {
    const { prober } = this;
    const held = this.#held;
    this.prober = undefined;
    this.#held = undefined;
    try {
      if (held?.lost.aborted === false) await prober?.save(true);
    } finally {
      await held?.release();
    }
  }

  /** After an outage of etcd, or of all machines, the key is still there although its prober is long gone. */
  #watch(revision: number): void {
    const { clock } = this.#context;
    if (this.#watched?.revision !== revision) this.#watched = { revision, sinceMs: clock.bootMs() };
    if (clock.bootMs() - this.#watched.sinceMs >= KEY_OUTLIVES_MS)
      this.probedUntilMs = Date.parse(clock.wallAt()) - KEY_OUTLIVES_MS;
  }

  async #continue(prober: Prober, view: ClusterView): Promise<void> {
    await prober.save();
    if (this.#isUnsuited(prober, view) && this.#startOffer(view)) return this.resign();
    await prober.readInstalled();
    if (prober.isLockedOut) prober.password = (await this.#password()) ?? prober.password;
    else this.#passwordRead = { notBeforeMs: 0, failures: 0 };
  }

  /** A new primary first sees the outage end. A replica that does not stream may be cut off, and must not speak for the clients. */
  #isUnsuited(prober: Prober, view: ClusterView): boolean {
    const { name } = this.#context;
    const replicas = streamingReplicas(view);
    const primary = runningPrimary(view);
    if (primary === undefined || replicas.includes(name)) return false;
    if (primary === name) return replicas.length > 0 && prober.blocked() === undefined;
    return prober.tracker.used.some(({ streak }) => streak?.isConfirmed);
  }

  /** Returns false if the same replicas have declined recently. */
  #startOffer(view: ClusterView): boolean {
    const replicas = streamingReplicas(view).join();
    const atMs = this.#context.clock.bootMs();
    const last = this.#offer?.replicas === replicas ? this.#offer : undefined;
    if (last !== undefined && atMs - last.atMs < backOffMs(last.count, OFFER_FIRST_MS, OFFER_MAX_MS)) return false;
    this.#offer = { replicas, atMs, count: (last?.count ?? 0) + 1 };
    return true;
  }

  async #apply(view: ClusterView): Promise<void> {
    const { name, clock, keys } = this.#context;
    this.#vacantSinceMs ??= clock.bootMs();
    if (this.prober === undefined && clock.bootMs() - this.#vacantSinceMs < this.#deferralMs(view) - JITTER_MS) return;
    const password = this.prober?.password ?? (await this.#password());
    if (password === undefined) return;
    const prober = this.prober ?? new Prober(this.#context, password, this.probedUntilMs);
    await prober.readInstalled();
    this.#held = await keys.hold('prober', { version: 1, member: name }, LEASE_MS);
    this.#passwordRead = { notBeforeMs: 0, failures: 0 };
    if (this.#held === undefined) return;
    this.#vacantSinceMs = undefined;
    if (this.prober === undefined) void this.#run(prober);
  }

  #deferralMs(view: ClusterView): number {
    const replicas = streamingReplicas(view);
    if (replicas.includes(this.#context.name)) return 0;
    if (view.leader?.name !== this.#context.name) return 2 * DEFER_MS;
    return replicas.length > 0 ? DEFER_MS : 0;
  }

  async #run(prober: Prober): Promise<void> {
    const { clock, signal } = this.#context;
    this.prober = prober;
    while (this.prober === prober && !signal.aborted) {
      prober.tick();
      await pause(TICK_MS, deadlineIn(clock, TICK_MS, signal));
    }
  }

  async #password(): Promise<Prober['password'] | undefined> {
    const { notBeforeMs, failures } = this.#passwordRead;
    const nowMs = this.#context.clock.bootMs();
    if (nowMs < notBeforeMs || this.#member.status()?.state !== 'running') return undefined;
    const delayMs = Math.min(PASSWORD_RETRY_MS * failures, PASSWORD_RETRY_MAX_MS);
    this.#passwordRead = { notBeforeMs: nowMs + delayMs, failures: failures + 1 };
    // At first, the primary is still creating the database.
    return readPassword(this.#member).catch((error: unknown) =>
      failures === QUIET_FAILURES ? Promise.reject(error) : undefined,
    );
  }
}
