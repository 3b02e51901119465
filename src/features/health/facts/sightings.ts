/** Measures how long something has lasted over consecutive readings of a server, where PostgreSQL keeps no time for it. */
export class Sightings {
  readonly #firstMs = new WeakMap<object, ReadonlyMap<string, number>>();

  /** Takes all keys of one reading, and gives the age of each in seconds. `server` must be the same object for all its readings. */
  note(server: object, keys: readonly string[]): (key: string) => number {
    const [nowMs, earlier] = [performance.now(), this.#firstMs.get(server)];
    const sinceMs = (key: string): number => earlier?.get(key) ?? nowMs;
    this.#firstMs.set(server, new Map(keys.map((key) => [key, sinceMs(key)])));
    return (key) => (nowMs - sinceMs(key)) / 1000;
  }
}
