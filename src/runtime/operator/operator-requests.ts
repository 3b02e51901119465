// Handles operators' requests. Each change to the cluster is one transaction that compares the revision it was based on.
import { compactJson } from '../../core/layout/compact-json.ts';
import { encodeFailover } from '../../core/layout/failover-key.ts';
import type { Keys } from '../../core/layout/keys.ts';
import type { ClusterView, FailoverRequest } from '../../core/model/cluster.ts';
import type { DivergenceRecord } from '../../core/model/divergence-record.ts';
import type { RemoteState } from '../../core/model/inspection.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import type { Beat } from '../../core/model/leader-signs.ts';
import type { Asked, PeerAnswer } from '../../core/model/observation.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { withSecretsOf } from '../../core/settings/hidden-secrets.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { Clock } from '../../ports/clock.ts';
import { newRefusals, operationRefusals, type RefuseConfig } from '../../core/config-change/new-refusals.ts';
import type { RuntimeApi, ReinitializeWish, RequestOutcome, JsonObject } from '../../ports/runtime-api.ts';
import type { ForgetRequest, Peers, GrantRequest } from '../../ports/peers.ts';
import type { Postgres } from '../../ports/postgres.ts';
import type { GrantGiven } from '../../ports/grants.ts';
import type { TxnOutcome } from '../../ports/store.ts';
import { BUDGETS } from '../budgets.ts';
import { SnapshotRefresher } from './snapshot-refresher.ts';
import type { Mirror } from '../cluster/mirror.ts';
import type { FailsafeGrants } from '../lease/failsafe-grants.ts';
import type { HeartbeatSender } from '../peers/heartbeat-sender.ts';
import type { Requests } from './requests.ts';
import type { Transactor } from '../cluster/transactor.ts';
import type { RefusedLogin } from '../../core/model/fitness.ts';
import { loginTargets } from '../../core/decide/questions/replica/login-targets.ts';
import { allowsRemoval } from '../../core/decide/actions/unrewindable.ts';
import { effectiveConfig } from '../../core/settings/effective-config.ts';

/** Timeout for etcd writes made for an operator's request. */
const OPERATOR_WRITE_MS = 5_000;
/** A cycle usually observes a write within this time. */
const SHOW_MS = 200;
/** The limit on requests that the core has not answered. Operators stay below it; a script in a loop does not. */
const OPEN_MAX = 32;
/** A running loop accepts a request well within this time. */
const ACCEPT_MS = 10_000;
/** A forced promotion waits this long for a site that is lost. */
const REMOTE_MS = 3_000;

export interface OperatorRequestsParts {
  readonly clock: Clock;
  readonly keys: Keys;
  readonly mirror: Mirror;
  readonly transactor: Transactor;
  readonly peers: Peers;
  readonly postgres: Pick<
    Postgres,
    'divergences' | 'discardDivergence' | 'reinitializeObstacle' | 'hasExited' | 'remoteState' | 'logins'
  >;
  readonly requests: Requests;
  readonly refuseConfig?: RefuseConfig | undefined;
  readonly grants: FailsafeGrants;
  readonly heartbeat: Pick<HeartbeatSender, 'listen'>;
  readonly wake: (reason: string) => void;
  readonly reload: () => void;
}

function fromTxn<T>(outcome: TxnOutcome, value: T): RequestOutcome<T> {
  if (outcome.kind === 'unknown' || outcome.kind === 'notDone') return { kind: outcome.kind, why: outcome.why };
  return outcome.kind === 'done' ? { kind: 'done', value } : { kind: 'conflict' };
}

function changedConfig(kind: 'patch' | 'replace', before: JsonObject | undefined, value: JsonObject) {
  if (kind === 'patch') return mergePatch(before ?? {}, value);
  return { value, changed: before === undefined || compactJson(before) !== compactJson(value) };
}

export class OperatorRequests implements RuntimeApi {
  private readonly parts: OperatorRequestsParts;
  private readonly refresher: SnapshotRefresher;
  private readonly listeners = new Set<(snapshot: Snapshot) => void>();
  /** By request id: called once the core has accepted that bootstrap request. */
  private readonly onAccepted = new Map<number, () => void>();

  constructor(parts: OperatorRequestsParts) {
    this.parts = parts;
    this.refresher = new SnapshotRefresher(parts);
  }

  snapshot(): Snapshot | undefined {
    return this.refresher.snapshot();
  }

  fresh(maxAgeMs: number, budgetMs: number): Promise<Snapshot | undefined> {
    return this.refresher.fresh(maxAgeMs, budgetMs);
  }

  /** PostgreSQL has reported a change, so the next client waits for a new snapshot. */
  expireSnapshot(): void {
    this.refresher.expire();
  }

  onSnapshot(listener: (snapshot: Snapshot) => void): () => void {
    this.listeners.add(listener);
    return () => {
      this.listeners.delete(listener);
    };
  }

  nowMs(): number {
    return this.parts.clock.bootMs();
  }

  /** Called by the loop with the result of each cycle. */
  show(snapshot: Snapshot, acceptedRequest: number | undefined): void {
    this.refresher.take(snapshot);
    for (const listener of this.listeners) listener(snapshot);
    if (acceptedRequest !== undefined) this.onAccepted.get(acceptedRequest)?.();
  }

  async changeConfig(change: {
    readonly kind: 'patch' | 'replace';
    readonly value: JsonObject;
  }): Promise<RequestOutcome<JsonObject>> {
    const view = this.view();
    if (view === undefined) return { kind: 'notDone', why: 'etcd is unreachable' };
    const { raw, revision } = view.config;
    if (change.kind === 'patch' && raw === undefined)
      return { kind: 'absent', why: 'there is no dynamic configuration to patch' };
    const { value, unknown } = withSecretsOf(raw ?? {}, change.value);
    const patched = changedConfig(change.kind, raw, value);
    if (!patched.changed) return { kind: 'done', value: patched.value };
    // Reject invalid values now. Members would otherwise keep the last valid configuration without the operator noticing.
    const refusals = [
      ...unknown,
      ...operationRefusals(view, patched.value),
      ...newRefusals(raw, patched.value, 'unsafe', this.parts.refuseConfig),
    ];
    if (refusals.length > 0) return { kind: 'refused', why: refusals.join('; ') };
    const key = this.parts.keys.config;
    const outcome = await this.write(key, revision, compactJson(patched.value));
    return fromTxn(outcome, patched.value);
  }

  async writeFailover(request: FailoverRequest | undefined): Promise<RequestOutcome<null>> {
    const cluster = this.snapshot()?.observation.cluster;
    if (cluster?.kind !== 'seen') return { kind: 'notDone', why: 'etcd is unreachable' };
    const outcome = await this.write(
      this.parts.keys.failover,
      cluster.value.failover.revision,
      encodeFailover(request),
    );
    return fromTxn(outcome, null);
  }

  bootstrap(): Promise<RequestOutcome<string>> {
    const { clock, requests, wake } = this.parts;
    if (requests.has('bootstrap')) return Promise.resolve({ kind: 'notDone', why: 'a bootstrap is already running' });
    return new Promise((resolve) => {
      const id = requests.add({ kind: 'bootstrap' }, ({ ok, text }) => {
        this.onAccepted.delete(id);
        resolve(ok ? { kind: 'done', value: text } : { kind: 'notDone', why: text });
      });
      this.onAccepted.set(id, () => {
        this.onAccepted.delete(id);
        resolve({ kind: 'done', value: 'the bootstrap has begun' });
      });
      clock.after(ACCEPT_MS, () => {
        if (this.onAccepted.delete(id))
          resolve({ kind: 'unknown', why: 'the agent did not accept the request in time' });
      });
      wake('bootstrap requested');
    });
  }

  reinitialize(how: ReinitializeWish): Promise<RequestOutcome<string>> {
    const request = (): Promise<RequestOutcome<string>> => this.operate({ kind: 'reinitialize', ...how });
    const obstacle = this.parts.postgres.reinitializeObstacle?.(how.removesData ?? this.mayRemoveData());
    return obstacle?.then((why) => (why === undefined ? request() : { kind: 'notDone', why })) ?? request();
  }

  async tryLogins(servers?: readonly string[]): Promise<readonly RefusedLogin[]> {
    const snapshot = this.snapshot();
    const all = snapshot === undefined ? [] : loginTargets(snapshot.observation);
    return (
      (await this.parts.postgres.logins?.tryNow(all.filter(({ server }) => servers?.includes(server) ?? true))) ?? []
    );
  }

  async reinitializeObstacle(removesData: boolean): Promise<string | undefined> {
    return this.parts.postgres.reinitializeObstacle?.(removesData || this.mayRemoveData());
  }

  private mayRemoveData(): boolean {
    const last = this.snapshot();
    return last !== undefined && allowsRemoval(effectiveConfig(last.config, last.observation.self.overrides));
  }

  async remoteState(address: Upstream): Promise<RemoteState> {
    return (
      (await this.parts.postgres.remoteState?.(address, REMOTE_MS)) ?? { state: 'unknown', reason: 'not supported' }
    );
  }

  divergences(): Promise<readonly DivergenceRecord[]> {
    return this.parts.postgres.divergences();
  }

  async discardDivergence(id: string): Promise<RequestOutcome<DivergenceRecord>> {
    const record = await this.parts.postgres.discardDivergence(id);
    this.parts.wake('a divergence was discarded');
    return record === undefined
      ? { kind: 'absent', why: `there is no divergence ${id} on this member` }
      : { kind: 'done', value: record };
  }

  operate(asked: Asked, budgetMs = ACCEPT_MS): Promise<RequestOutcome<string>> {
    const { clock, requests, wake } = this.parts;
    if (requests.all().length >= OPEN_MAX)
      return Promise.resolve({ kind: 'notDone', why: `${OPEN_MAX} requests already in progress` });
    return new Promise((resolve) => {
      const cancel = clock.after(budgetMs, () => {
        requests.drop(id);
        resolve({ kind: 'unknown', why: `the request did not finish within ${Math.round(budgetMs / 1000)} seconds` });
      });
      const id = requests.add(asked, ({ ok, text }) => {
        cancel();
        resolve(ok ? { kind: 'done', value: text } : { kind: 'notDone', why: text });
      });
      wake(`${asked.kind} requested`);
    });
  }

  reload(): void {
    this.parts.reload();
  }

  probe(apiUrl: string): Promise<PeerAnswer> {
    return this.parts.peers.probe(apiUrl, BUDGETS.probe);
  }

  grant(request: GrantRequest): Promise<GrantGiven> {
    return this.parts.grants.give(request);
  }

  forget(request: ForgetRequest): void {
    this.parts.grants.forget(request);
  }

  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined {
    return this.parts.heartbeat.listen(listener);
  }

  private view(): ClusterView | undefined {
    const view = this.parts.mirror.view();
    return view.kind === 'seen' ? view.value : undefined;
  }

  private async write(key: string, revision: number, value: string): Promise<TxnOutcome> {
    const outcome = await this.parts.transactor.commit(
      [{ target: 'mod', key, revision }],
      [{ kind: 'put', key, value }],
      OPERATOR_WRITE_MS,
    );
    this.refresher.noteChange(`${key} written by request`, SHOW_MS);
    return outcome;
  }
}
