// The host's own copy of the cluster's keys: a range read followed by a watch. It keeps the last view while etcd is unreachable.
import { decodeCluster, type StoredKey } from '../../core/layout/decode-cluster.ts';
import { journalEntries } from '../../core/layout/journal.ts';
import type { Keys } from '../../core/layout/keys.ts';
import { type OperationRecord, operationsOf } from '../../core/operations/record.ts';
import type { Store, Watch, WatchEvent } from '../../ports/store.ts';
import type { ClusterState } from '../feature.ts';

const RANGE_MS = 3_000;
const RETRY_MS = 500;

export class ClusterFeed {
  readonly #store: Pick<Store, 'range' | 'watch'>;
  readonly #keys: Keys;
  readonly #onChange: () => void;
  #stored = new Map<string, StoredKey>();
  /** Undefined until etcd has answered. */
  #revision: number | undefined;
  #isCurrent = false;
  #state: ClusterState | undefined;
  #operations: readonly OperationRecord[] | undefined;
  /** By prefix, until a key changes. */
  readonly #below = new Map<string, readonly StoredKey[]>();
  #watch: Watch | undefined;
  #retry: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(store: Pick<Store, 'range' | 'watch'>, keys: Keys, onChange: () => void) {
    this.#store = store;
    this.#keys = keys;
    this.#onChange = onChange;
  }

  /** Resolves after the first attempt, whether or not etcd answered. */
  async start(): Promise<void> {
    const answer = await this.#store.range(this.#keys.prefix, { budgetMs: RANGE_MS });
    if (this.#isStopped) return;
    const wasCurrent = this.#isCurrent;
    this.#isCurrent = answer.kind === 'ok';
    if (answer.kind === 'ok') {
      this.#stored = new Map(answer.keyValues.map((stored) => [stored.key, stored]));
      this.#revision = answer.revision;
      this.#watch = this.#store.watch(this.#keys.prefix, answer.revision, {
        onEvents: (events, revision) => this.#follow(events, revision),
        // A silent endpoint may mean a failover, which must be seen without delay.
        onEnd: (reason) => this.#startLater(reason === 'silent' ? 0 : RETRY_MS),
      });
    } else this.#startLater(RETRY_MS);
    if (wasCurrent || this.#isCurrent) this.#changed();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#retry);
    this.#watch?.close();
  }

  state(): ClusterState {
    if (this.#state !== undefined) return this.#state;
    const stored = [...this.#stored.values()];
    const { events, audit, featureEvents } = this.#keys;
    this.#state = {
      view: this.#revision === undefined ? undefined : decodeCluster(stored, this.#revision, this.#keys),
      isCurrent: this.#isCurrent,
      journals: () => [events, audit, featureEvents].map((root) => journalEntries(root, stored)),
    };
    return this.#state;
  }

  operations(): readonly OperationRecord[] {
    this.#operations ??= operationsOf([...this.#stored.values()], this.#keys);
    return this.#operations;
  }

  get(key: string): StoredKey | undefined {
    return this.#stored.get(key);
  }

  below(prefix: string): readonly StoredKey[] {
    const found = this.#below.get(prefix) ?? [...this.#stored.values()].filter(({ key }) => key.startsWith(prefix));
    this.#below.set(prefix, found);
    return found;
  }

  /** Records this host's own write, unless the watch has already delivered it. */
  learn(key: string, value: string | undefined, revision: number): void {
    if (revision <= (this.#revision ?? 0) || revision <= (this.#stored.get(key)?.modRevision ?? 0)) return;
    this.#below.clear();
    if (value === undefined) this.#stored.delete(key);
    else this.#stored.set(key, { key, value, modRevision: revision, leaseId: undefined });
  }

  #follow(events: readonly WatchEvent[], revision: number): void {
    for (const event of events) {
      const { key, modRevision } = event.kind === 'put' ? event.keyValue : event;
      if (modRevision < (this.#stored.get(key)?.modRevision ?? 0)) continue;
      if (event.kind === 'put') this.#stored.set(key, event.keyValue);
      else this.#stored.delete(key);
    }
    this.#revision = revision;
    this.#changed();
  }

  #startLater(delayMs: number): void {
    this.#retry = setTimeout(() => void this.start(), delayMs);
  }

  #changed(): void {
    this.#state = undefined;
    this.#operations = undefined;
    this.#below.clear();
    this.#onChange();
  }
}
