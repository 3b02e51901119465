// Setup starts keepalived only after the nodes are running. Until then, a virtual IP that has never worked raises no alert.
import type { VirtualIpFacts } from '../health/facts/inspection.ts';

interface Installation {
  /** How long ago setup recorded the address on this host. */
  readonly ageMs: number;
  /** Setup is running or a member is being cloned, which can take hours. */
  readonly isInstalling: boolean;
}

/** The setup of a new cluster has no operation record. */
const GRACE_MS = 600_000;

export class VirtualIpGrace {
  readonly #member: string;
  #provenAddress: string | undefined;

  constructor(member: string) {
    this.#member = member;
  }

  /** Call it with every reading. */
  applies(facts: VirtualIpFacts, { ageMs, isInstalling }: Installation): boolean {
    const lacksKeepalived = facts.is_keepalived_stopped && facts.hosts.includes(this.#member);
    if (facts.error === null && !lacksKeepalived) this.#provenAddress = facts.address;
    return facts.address !== this.#provenAddress && (isInstalling || Math.abs(ageMs) < GRACE_MS);
  }
}
