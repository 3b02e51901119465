import type { FailoverRequest } from '../../../src/core/model/cluster.ts';
import type { RemoteState } from '../../../src/core/model/inspection.ts';
import type { DivergenceRecord } from '../../../src/core/model/divergence-record.ts';
import type { Beat } from '../../../src/core/model/leader-signs.ts';
import type { Asked, PeerStatus } from '../../../src/core/model/observation.ts';
import type { Seen } from '../../../src/core/model/seen.ts';
import { seen } from '../../../src/core/model/seen.ts';
import type { Snapshot } from '../../../src/core/model/snapshot.ts';
import type { ConfigApi } from '../../../src/ports/config-api.ts';
import type { RuntimeApi, RequestOutcome, JsonObject } from '../../../src/ports/runtime-api.ts';
import type { ForgetRequest, GrantRequest } from '../../../src/ports/peers.ts';
import type { GrantGiven } from '../../../src/ports/grants.ts';
import { NOW_MS } from './snapshots.ts';
import type { RefusedLogin } from '../../../src/core/model/fitness.ts';

export const PEER: PeerStatus = {
  role: 'replica',
  state: 'running',
  location: undefined,
  receivedLsn: undefined,
  replayedLsn: undefined,
  timeline: 1,
  tags: {},
  watchdogFailed: false,
};

/** A runtime API that returns what the test sets, and records its requests. */
export class FakeDesk implements RuntimeApi {
  last: Snapshot | undefined;
  readonly asked: unknown[] = [];
  readonly freshened: { readonly maxAgeMs: number; readonly budgetMs: number }[] = [];
  config: RequestOutcome<JsonObject> = { kind: 'done', value: { ttl: 30 } };
  failover: RequestOutcome<null> = { kind: 'done', value: null };
  bootstrapping: RequestOutcome<string> = { kind: 'done', value: 'the bootstrap has begun' };
  reinitializing: RequestOutcome<string> = { kind: 'done', value: 'reinitialize started' };
  records: readonly DivergenceRecord[] = [];
  peer: Seen<PeerStatus> = seen(PEER, NOW_MS);
  given: GrantGiven = { kind: 'accepted' };
  readonly #listeners = new Set<(snapshot: Snapshot) => void>();

  constructor(last?: Snapshot) {
    this.last = last;
  }

  /** Publishes the snapshot of a completed cycle. */
  show(snapshot: Snapshot): void {
    this.last = snapshot;
    for (const listener of this.#listeners) listener(snapshot);
  }

  get listenerCount(): number {
    return this.#listeners.size;
  }

  snapshot(): Snapshot | undefined {
    return this.last;
  }

  fresh(maxAgeMs: number, budgetMs: number): Promise<Snapshot | undefined> {
    this.freshened.push({ maxAgeMs, budgetMs });
    return Promise.resolve(this.last);
  }

  onSnapshot(listener: (snapshot: Snapshot) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  nowMs(): number {
    return NOW_MS;
  }

  changeConfig(change: {
    readonly kind: 'patch' | 'replace';
    readonly value: JsonObject;
  }): Promise<RequestOutcome<JsonObject>> {
    this.asked.push(change);
    return Promise.resolve(this.config);
  }

  writeFailover(request: FailoverRequest | undefined): Promise<RequestOutcome<null>> {
    this.asked.push(request);
    return Promise.resolve(this.failover);
  }

  bootstrap(): Promise<RequestOutcome<string>> {
    this.asked.push('bootstrap');
    return Promise.resolve(this.bootstrapping);
  }

  reinitialize(how: { readonly force: boolean; readonly fromLeader: boolean }): Promise<RequestOutcome<string>> {
    this.asked.push(how);
    return Promise.resolve(this.reinitializing);
  }

  reinitializeObstacle(): Promise<string | undefined> {
    return Promise.resolve(this.reinitializing.kind === 'notDone' ? this.reinitializing.why : undefined);
  }

  divergences(): Promise<readonly DivergenceRecord[]> {
    return Promise.resolve(this.records);
  }

  tryLogins(): Promise<readonly RefusedLogin[]> {
    return Promise.resolve([]);
  }

  remoteState(): Promise<RemoteState> {
    return Promise.resolve({ state: 'stopped' });
  }

  discardDivergence(id: string): Promise<RequestOutcome<DivergenceRecord>> {
    this.asked.push(id);
    const record = this.records.find((each) => each.id === id);
    return Promise.resolve(record === undefined ? { kind: 'absent', why: 'none' } : { kind: 'done', value: record });
  }

  operating: RequestOutcome<string> = { kind: 'done', value: 'restarted successfully' };

  operate(asked: Asked): Promise<RequestOutcome<string>> {
    this.asked.push(asked);
    return Promise.resolve(this.operating);
  }

  reload(): void {
    this.asked.push('reload');
  }

  /** Undefined if this member is not the leader. */
  beat: Beat | undefined;
  readonly beatListeners = new Set<(beat: Beat | undefined) => void>();

  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined {
    if (this.beat === undefined) return undefined;
    this.beatListeners.add(listener);
    listener(this.beat);
    return () => {
      this.beatListeners.delete(listener);
    };
  }

  probe(apiUrl: string): Promise<Seen<PeerStatus>> {
    this.asked.push(apiUrl);
    return Promise.resolve(this.peer);
  }

  grant(request: GrantRequest): Promise<GrantGiven> {
    this.asked.push(request);
    return Promise.resolve(this.given);
  }

  forget(request: ForgetRequest): void {
    this.asked.push(request);
  }
}

/** A configuration API that reports no settings. */
export const configApi: ConfigApi = { effective: () => [], tryOut: () => Promise.resolve([]) };
