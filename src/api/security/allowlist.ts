import { lookup } from 'node:dns/promises';
import { BlockList, isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const FRESH_MS = 30_000;
const LOOKUP_MS = 1_000;
const NAMES_MAX = 256;

/**
 * Checks an address against hosts, addresses and networks. Names are resolved one at a time, so a hanging DNS server blocks only
 * one thread. The last result is used in the meantime.
 */
export class Allowlist {
  readonly #names = new Map<string, { addresses?: readonly string[]; dueMs: number }>();
  #lookups: Promise<unknown> = Promise.resolve();

  async has(entries: readonly string[], address: string | undefined): Promise<boolean> {
    if (address === undefined) return false;
    if (this.#knows(entries, address)) return true;
    await Promise.race([this.#lookups, sleep(LOOKUP_MS, undefined, { ref: false })]);
    return this.#knows(entries, address);
  }

  /** On a dual-stack listener an IPv4 client appears as ::ffff:a.b.c.d, which BlockList matches as IPv4. */
  #knows(entries: readonly string[], address: string): boolean {
    const list = new BlockList();
    for (const entry of entries) {
      const [host = '', bits] = entry.trim().split('/');
      if (bits === undefined) for (const each of this.#addressesOf(host)) list.addAddress(each, familyOf(each));
      else list.addSubnet(host, Number(bits), familyOf(host));
    }
    return list.check(address, familyOf(address));
  }

  #addressesOf(host: string): readonly string[] {
    if (isIP(host) !== 0) return [host];
    if (this.#names.size > NAMES_MAX) this.#names.clear();
    const known = this.#names.get(host) ?? { dueMs: 0 };
    this.#names.set(host, known);
    if (known.dueMs <= performance.now()) {
      known.dueMs = Number.POSITIVE_INFINITY;
      const renew = async (): Promise<void> => {
        const found = await lookup(host, { all: true }).catch(() => undefined);
        if (found !== undefined) known.addresses = found.map(({ address }) => address);
        known.dueMs = performance.now() + (found === undefined ? LOOKUP_MS : FRESH_MS);
      };
      this.#lookups = this.#lookups.then(renew);
    }
    return known.addresses ?? [];
  }
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}
