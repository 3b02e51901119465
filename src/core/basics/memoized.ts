const KNOWN_MAX = 1_000;

/** Caches the pure function `of`, which every decision calls many times with the same few texts. */
export function memoized<T>(of: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    const before = known.get(text);
    if (before !== undefined) return before;
    if (known.size >= KNOWN_MAX) known.clear();
    const value = of(text);
    known.set(text, value);
    return value;
  };
}
