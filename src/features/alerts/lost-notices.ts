// A lost machine that returns alone has no etcd, and cannot reach the survivors that fence it. It would page about that
// until its data is set aside, and could then resolve nothing. The survivors can still reach it, so they notify it.
import { callFeature } from '../../client/feature-client.ts';
import { memberAt } from '../../client/members/find.ts';
import type { FeatureContext } from '../feature.ts';
import { fencedHosts } from '../health/facts/fenced-hosts.ts';
import { hostOf } from '../health/topology.ts';
import { ALERTS_API } from './api.ts';
import type { Ledger } from './ledger/ledger.ts';

const SEND_MS = 1_500;
const RENEW_MS = 15_000;
/** A notice expires, so that one that no longer applies cannot hide an outage. */
const VALID_MS = 60_000;

type Context = Pick<FeatureContext, 'member' | 'callApi' | 'clock'>;

export class LostNotices {
  readonly #context: Context;
  readonly #sentMs = new Map<string, number>();
  #receivedMs = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  get hasNotice(): boolean {
    return this.#context.clock.bootMs() - this.#receivedMs < VALID_MS;
  }

  receive(): void {
    this.#receivedMs = this.#context.clock.bootMs();
  }

  /** On the leader, notifies the fenced members. They are normally off, so a failure is not reported. */
  async send({ roster, systemId }: Ledger): Promise<void> {
    const { member, clock } = this.#context;
    if (member?.status()?.isLeader !== true) return;
    const fenced = await fencedHosts(member);
    const due = roster
      .filter(({ name, apiUrl }) => fenced.some((host) => host.name === name && host.address === hostOf(apiUrl)))
      .filter(({ name }) => clock.bootMs() - (this.#sentMs.get(name) ?? -Infinity) >= RENEW_MS);
    await Promise.allSettled(
      due.map(async ({ name, apiUrl }) => {
        const call = { ...ALERTS_API.declaredLost, body: { member: name, system_id: systemId }, budgetMs: SEND_MS };
        await callFeature(this.#context, memberAt(name, apiUrl), call);
        this.#sentMs.set(name, clock.bootMs());
      }),
    );
  }
}
