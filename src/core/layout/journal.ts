// How events and audit entries are stored in etcd.
//
// etcd keeps every old value of a key until it is compacted, so a list that is rewritten for each entry soon exhausts its quota.
// A journal is append-only instead. Each write creates one key, `ROOT/TIME-HASH`, that holds the new entries:
//
//   {"version":1,"entries":[…]}
//
// Kornak 0.1 keeps one JSON array in the key `ROOT` itself. That key is still read, and is never written.
import { compactJson, parseJson } from './compact-json.ts';
import type { StoredKey } from './decode-cluster.ts';
import { fieldOf, isList, recordFromJson } from './fields.ts';

const FORMAT_VERSION = 1;
const BATCH_BYTES_MAX = 8 * 1024;
/** etcd accepts 128 operations in a transaction by default. Later writes delete what remains. */
const DELETES_MAX = 64;

/** How many bytes of keys and values each journal retains. */
export const RETAINED_BYTES = { events: 256 * 1024, audit: 32 * 1024 } as const;

/** One key of a journal. The name derives from the content, so repeating a write with an unknown outcome stores nothing twice. */
export interface Batch {
  readonly key: string;
  readonly value: string;
}

/** Packs the first entries of a queue into a batch, and returns the others. The batch is undefined if the queue is empty. */
export function takeBatch<Entry extends { readonly wallAt: string }>(
  root: string,
  queue: readonly Entry[],
): { readonly batch: Batch | undefined; readonly rest: readonly Entry[] } {
  const [first] = queue;
  if (first === undefined) return { batch: undefined, rest: queue };
  const texts: string[] = [];
  let bytes = 0;
  for (const entry of queue) {
    // Compact JSON is ASCII, so a character is a byte.
    const text = compactJson(entry);
    bytes += text.length;
    if (texts.length > 0 && bytes > BATCH_BYTES_MAX) break;
    texts.push(text);
  }
  const value = `{"version":${FORMAT_VERSION},"entries":[${texts.join(',')}]}`;
  return { batch: { key: `${root}/${first.wallAt}-${hashOf(value)}`, value }, rest: queue.slice(texts.length) };
}

export function isInJournal(root: string, key: string): boolean {
  return key.startsWith(root) && (key.length === root.length || key[root.length] === '/');
}

/** The entries of a journal in the order in which they were written. Values in an unknown format are skipped. */
export function journalEntries(root: string, stored: readonly StoredKey[]): readonly unknown[] {
  return oldestFirst(root, stored).flatMap(({ key, value }) => {
    const entries = key === root ? parseJson(value)?.value : entriesOfBatch(value);
    return isList(entries) ? entries : [];
  });
}

/**
 * The oldest keys that must be deleted so that the journal stays within `retainedBytes` once `batch` is added.
 * The key of Kornak 0.1 has a limit of its own and does not count. It is deleted when a batch that is newer than it expires.
 */
export function expiredKeys(
  root: string,
  stored: readonly StoredKey[],
  batch: Batch,
  retainedBytes: number,
): readonly string[] {
  // etcd refuses a transaction that both writes and deletes a key.
  const others = oldestFirst(root, stored).filter(({ key }) => key !== batch.key);
  let bytes = sizeOf(batch);
  const newestExpired = others.findLastIndex((it) => it.key !== root && (bytes += sizeOf(it)) > retainedBytes);
  return others.slice(0, Math.min(newestExpired + 1, DELETES_MAX)).map(({ key }) => key);
}

function entriesOfBatch(value: string): unknown {
  const record = recordFromJson(value);
  return record !== undefined && fieldOf(record, 'version') === FORMAT_VERSION ? fieldOf(record, 'entries') : undefined;
}

/** By revision, because the clocks of the members may differ. */
function oldestFirst(root: string, stored: readonly StoredKey[]): readonly StoredKey[] {
  return stored.filter(({ key }) => isInJournal(root, key)).toSorted((a, b) => a.modRevision - b.modRevision);
}

function sizeOf({ key, value }: Batch): number {
  return key.length + value.length;
}

/** 32-bit FNV-1a. It only has to tell apart batches that begin in the same millisecond. */
function hashOf(text: string): string {
  let hash = 0x81_1c_9d_c5;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01_00_01_93);
  return (hash >>> 0).toString(16).padStart(8, '0');
}
