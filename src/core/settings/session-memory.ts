// The limit on one session's private memory. See docs/adr/0071-session-memory-limit.md.
import { MIB } from '../basics/magnitudes.ts';
import { booleanFromWord } from './boolean-word.ts';
import type { Setting } from './declaration.ts';
import { integerFromText } from './quantity.ts';
import { note, valueOf } from './read-settings.ts';

/** A number is in bytes. */
export type SessionMemoryLimit = 'auto' | 'off' | number;

export interface MemorySizes {
  readonly machineBytes: number;
  readonly sharedBytes: number;
  /** The largest of `work_mem` and the settings for maintenance. */
  readonly workBytes: number;
  /** What a new session inherits from the postmaster, such as preloaded libraries. */
  readonly inheritedBytes: number;
}

const STATED_MIN = 128 * MIB;
const AUTO_MIN = 256 * MIB;
/** For the kernel, etcd, the proxies and Kornak. */
const SYSTEM_BYTES = 512 * MIB;
/** The rest is for the other sessions. */
const AUTO_SHARE = 0.75;

export const SESSION_MEMORY_VALUES = 'must be auto, off, or a size of at least 128MB, such as 4GB';

/** Undefined if the value is invalid. */
export function sessionMemoryLimitFrom(value: unknown): SessionMemoryLimit | undefined {
  if (value === 'auto') return 'auto';
  if (booleanFromWord(value) === false) return 'off';
  const bytes = integerFromText(value, 'B') ?? 0;
  return bytes >= STATED_MIN && Number.isSafeInteger(bytes) ? bytes : undefined;
}

export const SESSION_MEMORY_LIMIT: Setting<SessionMemoryLimit | undefined> = {
  key: 'kornak.session_memory_limit',
  types: ['text', 'boolean', 'integer'],
  description:
    'The private memory that one session may use before its statement fails: a size such as 4GB, off, or auto for most of what the machine has beside shared_buffers. If unset, there is no limit.',
  read(reader, key) {
    const given = valueOf(reader, key) ?? undefined;
    if (given === undefined) return undefined;
    const limit = sessionMemoryLimitFrom(given);
    if (limit === undefined) note(reader, key, `${SESSION_MEMORY_VALUES}; ignored`);
    return limit;
  },
};

/** The limit in effect. It leaves room for what the server's own settings allow, or vacuum and index builds would always fail. */
export function sessionMemoryBytes(limit: 'auto' | number, sizes: MemorySizes): number {
  const { machineBytes, sharedBytes, workBytes, inheritedBytes } = sizes;
  const wanted =
    limit === 'auto' ? Math.max(AUTO_MIN, AUTO_SHARE * (machineBytes - sharedBytes - SYSTEM_BYTES)) : limit;
  return Math.ceil(Math.max(wanted, inheritedBytes + Math.max(STATED_MIN, 2 * workBytes)) / MIB) * MIB;
}
