// Keeps a local copy of the cluster's keys with a range read followed by a watch, repeated for as long as the agent runs. The
// agent's own writes are visible immediately, and an older value never replaces a newer one.
import { isInJournal } from '../../core/layout/journal.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { seen, type Seen, unknown } from '../../core/model/seen.ts';
import { ETCD_ERRORS } from '../../errors/etcd.ts';
import type { Problem } from '../../errors/problem.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';
import type { KeyValue, Revision, Store, Watch, WatchEvent } from '../../ports/store.ts';
import { backOffMs } from '../../core/model/back-off.ts';
import { BUDGETS } from '../budgets.ts';
import { type KeyChange, KeyMap } from './key-map.ts';

const BACK_OFF_FIRST_MS = 100;
const BACK_OFF_MAX_MS = 1_000;
/** If a watch that lasted this long ends, the keys are read again without a delay. */
const GOOD_WATCH_MS = 1_000;

export interface MirrorOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly prefix: string;
  /** The roots of journals. Their many keys affect no decision, so they are neither decoded nor reported as changes. */
  readonly journals?: readonly string[];
  readonly decode: (keyValues: readonly KeyValue[], revision: Revision) => ClusterView;
  readonly onChanges: (changes: readonly KeyChange[]) => void;
  /** The view became unknown, or known again. */
  readonly onContact: (reason: string) => void;
  readonly onTrouble: (problem: Problem) => void;
}

export class Mirror {
  private readonly options: MirrorOptions;
  private readonly keys = new KeyMap();
  private readonly journal = new KeyMap();
  private listedJournal: readonly KeyValue[] | undefined;
  private revision: Revision = 0;
  private currentMs = 0;
  /** Why the keys are currently unknown; undefined if they are known. */
  private missing: string | undefined = 'etcd has not answered yet';
  private decoded: ClusterView | undefined;
  private watch: Watch | undefined;
  private watchSinceMs = 0;
  private failures = 0;
  private isOutageReported = false;
  private running = false;
  private cancelRetry: CancelTimer | undefined;

  constructor(options: MirrorOptions) {
    this.options = options;
  }

  start(): void {
    this.running = true;
    void this.range();
  }

  stop(): void {
    this.running = false;
    this.watch?.close();
    this.cancelRetry?.();
  }

  isKnown(): boolean {
    return this.missing === undefined;
  }

  view(): Seen<ClusterView> {
    if (this.missing !== undefined) return unknown(this.missing);
    this.decoded ??= this.options.decode(this.keys.all(), this.revision);
    return seen(this.decoded, this.currentMs);
  }

  /** The keys of all journals as last seen, even while the view is unknown. */
  journalKeys(): readonly KeyValue[] {
    this.listedJournal ??= this.journal.all();
    return this.listedJournal;
  }

  /** The key's last known value, even while the view is unknown. */
  get(key: string): KeyValue | undefined {
    return this.keys.get(key);
  }

  /** Records a key's state from the response to a transaction. */
  learn(key: string, keyValue: KeyValue | undefined, revision: Revision): void {
    this.currentMs = this.options.clock.bootMs();
    const change = this.learnKey(key, keyValue, revision);
    if (change !== undefined) this.applyChanges([change], revision);
  }

  /** Returns the change, unless the key belongs to a journal. */
  private learnKey(key: string, keyValue: KeyValue | undefined, revision: Revision): KeyChange | undefined {
    if (!this.isJournalKey(key)) return this.keys.learn(key, keyValue, revision);
    if (this.journal.learn(key, keyValue, revision) !== undefined) this.listedJournal = undefined;
    return undefined;
  }

  private isJournalKey(key: string): boolean {
    return this.options.journals?.some((root) => isInJournal(root, key)) ?? false;
  }

  private async range(): Promise<void> {
    const { store, clock, prefix } = this.options;
    const askedMs = clock.bootMs();
    const knownRevision = this.revision;
    const answer = await store.range(prefix, { budgetMs: BUDGETS.range });
    if (!this.running) return;
    if (answer.kind === 'unanswered') {
      this.failures += 1;
      this.rangeLater();
      this.lose(answer.why);
      return;
    }
    // The read is linearizable, so known keys can be newer than the answer only if etcd was restored or replaced.
    const state = answer.keyValues.filter(({ key }) => !this.isJournalKey(key));
    const journal = answer.keyValues.filter(({ key }) => this.isJournalKey(key));
    const isReplaced =
      answer.revision < knownRevision || this.keys.contradicts(state) || this.journal.contradicts(journal);
    const update = isReplaced ? 'replaceAll' : 'learnAll';
    const changes = this.keys[update](state, answer.revision);
    this.journal[update](journal, answer.revision);
    this.listedJournal = undefined;
    if (isReplaced) this.revision = answer.revision;
    const wasMissing = this.missing !== undefined;
    this.missing = undefined;
    this.isOutageReported = false;
    this.currentMs = Math.max(this.currentMs, askedMs);
    this.watchFrom(answer.revision);
    this.applyChanges(changes, answer.revision);
    if (wasMissing) this.options.onContact('etcd is reachable');
    if (isReplaced) this.options.onTrouble(ETCD_ERRORS.restored({ revision: knownRevision }));
  }

  private watchFrom(revision: Revision): void {
    const { store, clock, prefix } = this.options;
    this.watchSinceMs = clock.bootMs();
    let open = true;
    this.watch = store.watch(prefix, revision, {
      onEvents: (events, eventsRevision) => {
        if (open && this.running) this.follow(events, eventsRevision);
      },
      onEnd: () => {
        if (!open || !this.running) return;
        open = false;
        this.watchEnded();
      },
    });
  }

  private follow(events: readonly WatchEvent[], revision: Revision): void {
    this.currentMs = this.options.clock.bootMs();
    const changes: KeyChange[] = [];
    for (const event of events) {
      const change =
        event.kind === 'put'
          ? this.learnKey(event.keyValue.key, event.keyValue, event.keyValue.modRevision)
          : this.learnKey(event.key, undefined, event.modRevision);
      if (change !== undefined) changes.push(change);
    }
    this.keys.completeUpTo(revision);
    this.journal.completeUpTo(revision);
    this.applyChanges(changes, revision);
  }

  private watchEnded(): void {
    this.watch = undefined;
    const livedMs = this.options.clock.bootMs() - this.watchSinceMs;
    this.failures = livedMs >= GOOD_WATCH_MS ? 0 : this.failures + 1;
    this.rangeLater();
  }

  private rangeLater(): void {
    const delayMs = backOffMs(this.failures, BACK_OFF_FIRST_MS, BACK_OFF_MAX_MS);
    this.cancelRetry?.();
    this.cancelRetry = this.options.clock.after(delayMs, () => {
      if (this.running) void this.range();
    });
  }

  private lose(detail: string): void {
    const wasMissing = this.missing !== undefined;
    this.missing = `etcd is unreachable: ${detail}`;
    if (!this.isOutageReported) this.options.onTrouble(ETCD_ERRORS.cannotRead({ detail }));
    this.isOutageReported = true;
    if (!wasMissing) this.options.onContact('etcd is unreachable');
  }

  private applyChanges(changes: readonly KeyChange[], revision: Revision): void {
    this.revision = Math.max(this.revision, revision);
    if (changes.length === 0) return;
    this.decoded = undefined;
    this.options.onChanges(changes);
  }
}
