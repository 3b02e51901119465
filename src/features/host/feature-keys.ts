// A feature's own keys in etcd.
import { compactJson } from '../../core/layout/compact-json.ts';
import type { StoredKey } from '../../core/layout/decode-cluster.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import type { FeatureKey, FeatureKeys, HeldKey } from '../feature.ts';
import type { ClusterFeed } from './cluster-feed.ts';
import { holdKey } from './held-key.ts';

const BUDGET = { budgetMs: 3_000 };
const UPDATES_MAX = 5;
const HOLD_TTL_MS = 15_000;

export interface KeyParts {
  readonly store: Store;
  readonly feed: ClusterFeed;
  readonly clock: Clock;
  /** Ends in a slash. */
  readonly root: string;
  /** The keys that the feature holds now. */
  readonly held: Set<HeldKey>;
}

/** Features read the same keys in every round. */
const records = new WeakMap<StoredKey, JsonRecord>();

/** An invalid value counts as empty but keeps its revision, so that it can be replaced. */
function recordOf(stored: StoredKey): JsonRecord {
  const record = records.get(stored) ?? recordFromJson(stored.value) ?? {};
  records.set(stored, record);
  return record;
}

export function featureKeys({ store, feed, clock, root, held }: KeyParts): FeatureKeys {
  const decoded = (stored: StoredKey): FeatureKey => ({
    key: stored.key.slice(root.length),
    value: recordOf(stored),
    revision: stored.modRevision,
  });
  const keys: FeatureKeys = {
    get(key) {
      const stored = feed.get(root + key);
      return stored && decoded(stored);
    },
    list: (prefix) => feed.below(root + prefix).map(decoded),
    async read(name) {
      const key = root + name;
      const outcome = await store.txn({ compares: [], success: [{ kind: 'read', key }] }, BUDGET);
      if ('why' in outcome)
        throw new KornakError(HOST_ERRORS.etcdUnreachable({ action: 'read', key, detail: outcome.why }));
      return outcome.reads[0] && decoded(outcome.reads[0]);
    },
    async write(name, record, revision) {
      const key = root + name;
      const value = record && compactJson(record);
      const change = value === undefined ? ({ kind: 'delete', key } as const) : ({ kind: 'put', key, value } as const);
      const outcome = await store.txn({ compares: [{ target: 'mod', key, revision }], success: [change] }, BUDGET);
      if ('why' in outcome) {
        const detail = outcome.kind === 'unknown' ? `${outcome.why}; the write may still take effect` : outcome.why;
        throw new KornakError(HOST_ERRORS.etcdUnreachable({ action: 'write', key, detail }));
      }
      if (outcome.kind === 'done') feed.learn(key, value, outcome.revision);
      return outcome.kind === 'done';
    },
    async update(key, change) {
      for (let attempt = 0; attempt < UPDATES_MAX; attempt += 1) {
        const before = await keys.read(key);
        const after = change(before?.value);
        if (JSON.stringify(after) === JSON.stringify(before?.value)) return;
        if (await keys.write(key, after, before?.revision ?? 0)) return;
      }
      throw new KornakError(HOST_ERRORS.keyConflict({ key: root + key }));
    },
    async hold(key, value, ttlMs = HOLD_TTL_MS) {
      const holding = await holdKey(store, clock, { key: root + key, value: compactJson(value), ttlMs });
      if (holding === undefined) return undefined;
      held.add(holding);
      holding.lost.addEventListener('abort', () => held.delete(holding));
      return holding;
    },
  };
  return keys;
}
