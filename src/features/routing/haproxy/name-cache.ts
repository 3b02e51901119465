// Resolves host names in the background, so that slow DNS never delays a switch to a new primary.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { reasonOf } from '../../../core/basics/thrown.ts';

interface Entry {
  addresses: readonly string[];
  error?: string | undefined;
  /** Infinity while a lookup is running. */
  expiresMs: number;
}

const KEEP_MS = 10_000;

export class NameCache {
  readonly #entries = new Map<string, Entry>();

  /** The last known addresses, IPv4 first. Starts a lookup if they are old. */
  resolve(host: string): readonly string[] {
    if (isIP(host) !== 0) return [host];
    const entry = this.#entries.get(host) ?? { addresses: [], expiresMs: 0 };
    this.#entries.set(host, entry);
    if (entry.expiresMs <= performance.now()) void refresh(host, entry);
    return entry.addresses;
  }

  /** Why the host has never resolved. */
  errorOf(host: string): string | undefined {
    return this.resolve(host).length === 0 ? this.#entries.get(host)?.error : undefined;
  }

  keepOnly(hosts: readonly string[]): void {
    for (const host of this.#entries.keys()) if (!hosts.includes(host)) this.#entries.delete(host);
  }
}

async function refresh(host: string, entry: Entry): Promise<void> {
  entry.expiresMs = Infinity;
  try {
    const found = await lookup(host, { all: true });
    entry.addresses = found.toSorted((a, b) => a.family - b.family).map(({ address }) => address);
  } catch (error) {
    entry.error = reasonOf(error);
  }
  entry.expiresMs = performance.now() + KEEP_MS;
}
