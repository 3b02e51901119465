import type { Member } from '../../core/model/cluster.ts';

const KEPT_MS = 86_400_000;
const MEMBERS_MAX = 64;

/** Remembers where each member's PostgreSQL listens. A server can outlive its agent, and with it the key that has its address. */
export class ServerAddresses {
  readonly #known = new Map<string, { readonly connUrl: string; readonly seenMs: number }>();

  note(members: readonly Member[], nowMs: number): void {
    for (const [name, { seenMs }] of this.#known) if (nowMs - seenMs > KEPT_MS) this.#known.delete(name);
    for (const { name, data } of members)
      if (data.connUrl !== undefined && (this.#known.has(name) || this.#known.size < MEMBERS_MAX))
        this.#known.set(name, { connUrl: data.connUrl, seenMs: nowMs });
  }

  connUrls(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.#known].map(([name, { connUrl }]) => [name, connUrl]));
  }
}
