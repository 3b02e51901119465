// What the contract tests need from a real or simulated `Store`.
import type { Store, Txn, TxnOutcome, WatchEvent, WatchSink, LeaseId } from '../../../src/ports/store.ts';

export interface StoreHarness {
  /** A new client for the same data, with no connection yet. */
  client(): Store;
  bootMs(): number;
  /** Waits for an answer, advancing virtual time if necessary. */
  answer<T>(call: Promise<T>): Promise<T>;
  /** Waits until the condition holds. Fails with `what` after a generous timeout. */
  until(what: string, condition: () => boolean): Promise<void>;
  elapse(ms: number): Promise<void>;
  /** Drops the history before the current revision. */
  compact(): Promise<void>;
  /** From now on, the server accepts requests but never answers. */
  freeze(): Promise<void>;
  /** From now on, the server refuses connections. */
  shutDown(): Promise<void>;
  /** Ends a freeze or shutdown, keeping all data. Resolves when the server answers again. */
  heal(): Promise<void>;
  /** Durations are checked only on virtual time. test/process/store/timeouts.test.ts does that for the real client. */
  readonly hasVirtualTime: boolean;
  dispose(): Promise<void>;
}

/** Tests share one server, so each needs its own prefix. */
let prefixCount = 0;
export function freshPrefix(): string {
  prefixCount += 1;
  return `/contract/${prefixCount}/`;
}

export const budget = { budgetMs: 5_000 };

export function putTxn(key: string, value: string, leaseId?: LeaseId): Txn {
  return { compares: [], success: [{ kind: 'put', key, value, ...(leaseId !== undefined && { leaseId }) }] };
}

export function readTxn(key: string): Txn {
  return { compares: [], success: [{ kind: 'read', key }] };
}

/** The variants of A that may be of kind K, also where several kinds share one variant. */
type OfKind<A extends { readonly kind: string }, K> = A extends unknown ? (K extends A['kind'] ? A : never) : never;

/** Asserts that the outcome is done or refused. */
export function answered(outcome: TxnOutcome): OfKind<TxnOutcome, 'done'> {
  return outcome.kind === 'refused' ? outcome : expectKind(outcome, 'done');
}

export function expectKind<A extends { readonly kind: string }, K extends A['kind']>(answer: A, kind: K): OfKind<A, K> {
  if (isKind(answer, kind)) return answer;
  throw new Error(`expected ${kind}, got ${JSON.stringify(answer)}`);
}

function isKind<A extends { readonly kind: string }, K extends A['kind']>(
  answer: A,
  kind: K,
): answer is A & OfKind<A, K> {
  return answer.kind === kind;
}

export interface RecordingSink extends WatchSink {
  /** As `put KEY VALUE` and `delete KEY`, in the order delivered. */
  readonly changes: readonly string[];
  readonly revisions: readonly number[];
  readonly ends: readonly string[];
}

export function recordingSink(): RecordingSink {
  const changes: string[] = [];
  const revisions: number[] = [];
  const ends: string[] = [];
  return {
    changes,
    revisions,
    ends,
    onEvents(events, revision) {
      changes.push(...events.map(describeEvent));
      revisions.push(revision);
    },
    onEnd(reason) {
      ends.push(reason);
    },
  };
}

function describeEvent(event: WatchEvent): string {
  return event.kind === 'put' ? `put ${event.keyValue.key} ${event.keyValue.value}` : `delete ${event.key}`;
}
