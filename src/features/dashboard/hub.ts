import type { Topics } from './protocol.ts';

type Listener = (frame: Uint8Array) => void;

/** Holds the latest value of each topic and sends changes to the open pages. A value is encoded once, however many are open. */
export class Hub {
  readonly #values: { -readonly [Name in keyof Topics]?: Topics[Name] } = {};
  readonly #frames = new Map<keyof Topics, Buffer>();
  readonly #listeners = new Set<Listener>();

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  latest<Name extends keyof Topics>(name: Name): Topics[Name] | undefined {
    return this.#values[name];
  }

  publish<Name extends keyof Topics>(name: Name, value: Topics[Name]): void {
    const frame = Buffer.from(`event: ${name}\ndata: ${JSON.stringify(value)}\n\n`);
    if (this.#frames.get(name)?.equals(frame) === true) return;
    this.#values[name] = value;
    this.#frames.set(name, frame);
    for (const listener of this.#listeners) listener(frame);
  }

  /** Sends the latest values, and then every change until the returned function is called. */
  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener);
    for (const frame of this.#frames.values()) listener(frame);
    return () => this.#listeners.delete(listener);
  }
}
