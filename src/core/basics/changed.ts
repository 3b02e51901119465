export function differs<T extends object>(before: T, changes: Partial<T>): boolean {
  for (const name in changes) if (!Object.is(changes[name], before[name])) return true;
  return false;
}

/** Applies the changes. Returns the same object if nothing differs, which is the usual case from one cycle to the next. */
export function changed<T extends object>(before: T, changes: Partial<T>): T {
  return differs(before, changes) ? { ...before, ...changes } : before;
}
