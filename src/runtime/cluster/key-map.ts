import type { KeyValue, Revision } from '../../ports/store.ts';

export interface KeyChange {
  readonly key: string;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
  /** The revision of the change; undefined if a range read found the key missing. */
  readonly revision: Revision | undefined;
}

interface Entry {
  readonly revision: Revision;
  /** undefined: deleted at `revision`. The entry is kept so that an older put that arrives late does not restore the key. */
  readonly keyValue: KeyValue | undefined;
}

/** The newest known state of each key, whatever the source and the order of the updates. */
export class KeyMap {
  private readonly entries = new Map<string, Entry>();
  /** All changes up to this revision are known, so older updates are ignored. */
  private completeTo: Revision = 0;

  get(key: string): KeyValue | undefined {
    return this.entries.get(key)?.keyValue;
  }

  /** Sorted by key, so that nothing depends on the order of the updates. */
  all(): readonly KeyValue[] {
    const present: KeyValue[] = [];
    for (const { keyValue } of this.entries.values()) if (keyValue !== undefined) present.push(keyValue);
    return present.toSorted((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  }

  /** Records the key's state at `revision`. Returns undefined if the same or a newer state is already known. */
  learn(key: string, keyValue: KeyValue | undefined, revision: Revision): KeyChange | undefined {
    const old = this.entries.get(key);
    const at = keyValue?.modRevision ?? revision;
    if (at <= Math.max(this.completeTo, old?.revision ?? 0)) return undefined;
    this.entries.set(key, { revision: at, keyValue });
    if (old?.keyValue === undefined && keyValue === undefined) return undefined;
    return { key, before: old?.keyValue, after: keyValue, revision: at };
  }

  /** Records all keys under the prefix at `revision`. Updates from later revisions are kept. */
  learnAll(keyValues: readonly KeyValue[], revision: Revision): readonly KeyChange[] {
    const present = new Set(keyValues.map(({ key }) => key));
    const changes: (KeyChange | undefined)[] = [];
    for (const key of this.entries.keys()) if (!present.has(key)) changes.push(this.learn(key, undefined, revision));
    for (const keyValue of keyValues) changes.push(this.learn(keyValue.key, keyValue, revision));
    this.completeUpTo(revision);
    return changes
      .filter((change) => change !== undefined)
      .map((change) => ({ ...change, revision: change.after?.modRevision }));
  }

  /** Whether these keys conflict with revisions that are already completely known, which means that etcd has a different history. */
  contradicts(keyValues: readonly KeyValue[]): boolean {
    return keyValues.some(({ key, modRevision }) => {
      if (modRevision > this.completeTo) return false;
      const entry = this.entries.get(key);
      const isNewer = entry !== undefined && entry.revision > this.completeTo;
      return !isNewer && entry?.revision !== modRevision;
    });
  }

  /** Replaces everything after etcd was restored or replaced, when its revisions cannot be compared with the known ones. */
  replaceAll(keyValues: readonly KeyValue[], revision: Revision): readonly KeyChange[] {
    const old = new Map([...this.entries].map(([key, { keyValue }]) => [key, keyValue]));
    this.entries.clear();
    this.completeTo = 0;
    this.learnAll(keyValues, revision);
    const names = new Set([...old.keys(), ...this.entries.keys()]);
    return [...names].map((key) => ({
      key,
      before: old.get(key),
      after: this.get(key),
      revision: this.get(key)?.modRevision,
    }));
  }

  /** Records that all changes up to `revision` are known. */
  completeUpTo(revision: Revision): void {
    this.completeTo = Math.max(this.completeTo, revision);
    for (const [key, entry] of this.entries)
      if (entry.keyValue === undefined && entry.revision <= this.completeTo) this.entries.delete(key);
  }
}
