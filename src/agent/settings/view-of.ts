/**
 * Returns a stable object whose fields always reflect the result of `make`, which runs again when one of `sources` changes.
 * `make` must return the same keys every time.
 */
export function viewOf<T extends object>(sources: () => readonly unknown[], make: () => T): T {
  let last = { sources: sources(), value: make() };
  const current = (): T => {
    const now = sources();
    if (now.some((source, index) => source !== last.sources[index])) last = { sources: now, value: make() };
    return last.value;
  };
  const fields = Object.keys(last.value).map(
    (key) => [key, { enumerable: true, get: () => current()[key as keyof T] }] as const,
  );
  return Object.defineProperties({}, Object.fromEntries(fields)) as T;
}
