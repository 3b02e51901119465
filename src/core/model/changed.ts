import type { Memory } from './memory.ts';

export function differs<T extends object>(before: T, changes: Partial<T>): boolean {
  for (const name in changes) if (!Object.is(changes[name], before[name])) return true;
  return false;
}

/** Applies the changes. Returns the same object if nothing differs, which is the usual case from one cycle to the next. */
export function changed<T extends object>(before: T, changes: Partial<T>): T {
  return differs(before, changes) ? { ...before, ...changes } : before;
}

/** `changed` for the large `Memory` record. A spread that only ever copies one shape is six times as fast. */
export function revised(before: Memory, changes: Partial<Memory>): Memory {
  return differs(before, changes) ? { ...before, ...changes } : before;
}
