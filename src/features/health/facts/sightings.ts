type FirstSeen = ReadonlyMap<string, number>;

/**
 * Measures how long something has lasted over the readings of a server, where PostgreSQL keeps no time for it. One reading may miss
 * it, as when all clients pause between two tries.
 */
export class Sightings {
  readonly #lastTwo = new WeakMap<object, readonly (FirstSeen | undefined)[]>();

  /** Takes all keys of one reading, and gives the age of each in seconds. `server` must be the same object for all its readings. */
  note(server: object, keys: readonly string[]): (key: string) => number {
    const nowMs = performance.now();
    const [last, before] = this.#lastTwo.get(server) ?? [];
    const sinceMs = (key: string): number => last?.get(key) ?? before?.get(key) ?? nowMs;
    this.#lastTwo.set(server, [new Map(keys.map((key) => [key, sinceMs(key)])), last]);
    return (key) => (nowMs - sinceMs(key)) / 1000;
  }
}
