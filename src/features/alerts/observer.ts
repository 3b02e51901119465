// Gathers what this member can see, and turns it into a verdict.
import { storedEventsOf } from '../../api/status/stored-event.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { FeatureContext } from '../feature.ts';
import { failoverVerdict } from './conditions/failover.ts';
import { restoredVerdict } from './conditions/restored.ts';
import { clusterVerdict, combined, UNKNOWN, type Verdict } from './conditions/finding.ts';
import { membersVerdict } from './conditions/members.ts';
import {
  type Address,
  hasOtherClaim,
  multiplePrimariesVerdict,
  noPrimarySummary,
  type Probe,
  probeMember,
} from './conditions/primary.ts';
import type { Ledger } from './ledger/ledger.ts';
import { addressesOf } from './ledger/roster.ts';
import { isActive } from './ledger/transitions.ts';

export interface Observation {
  readonly verdict: Verdict;
  /** The members that have just failed to answer. */
  readonly unreachable: readonly string[];
}

/** A healthy primary is not asked again within this time, which means in every other round. */
const PROBE_INTERVAL_MS = 3_000;
const PROBE_MS = 2_000;

export class Observer {
  readonly #context: FeatureContext<'alerts'>;
  #primary: { readonly probe: Probe; readonly atMs: number } | undefined;
  #silentLeader: { readonly term: number; readonly sinceMs: number } | undefined;

  constructor(context: FeatureContext<'alerts'>) {
    this.#context = context;
  }

  /** Turns false as soon as the primary fails to answer, before the other members have been asked. */
  get hasPrimary(): boolean {
    return this.#primary !== undefined;
  }

  async observe(ledger: Ledger): Promise<Observation> {
    const probes = await this.#probe(addressesOf(ledger), this.#suspectsSecondPrimary(ledger));
    const view = currentView(this.#context);
    const { name: self, member } = this.#context;
    const reachesEtcd = member?.status()?.isEtcdReachable ?? view !== undefined;
    return {
      verdict: combined([
        this.#primaryVerdict(ledger, probes, view),
        multiplePrimariesVerdict(probes),
        clusterVerdict('etcd_unreachable', reachesEtcd ? undefined : `${self} cannot reach etcd`),
        ...(view === undefined ? [] : this.#fromEtcd(ledger, view)),
      ]),
      unreachable: probes.filter(({ isReachable }) => !isReachable).map(({ name }) => name),
    };
  }

  /** Reads only memory, so that a healthy cluster needs no requests to its replicas. */
  #suspectsSecondPrimary({ incidents }: Ledger): boolean {
    const { name, member } = this.#context;
    const own = member?.status();
    const members = [...(currentView(this.#context)?.members ?? []), ...(own ? [{ name, data: own }] : [])];
    return (
      hasOtherClaim(members, this.#primary?.probe.name ?? '') ||
      incidents.some((incident) => incident.alert === 'multiple_primaries' && isActive(incident))
    );
  }

  /** Asks the known primary first. This member is asked over HTTP too, because its agent may hang while this process runs. */
  async #probe(members: readonly Address[], asksAll: boolean): Promise<readonly Probe[]> {
    const { callApi, clock } = this.#context;
    const atMs = clock.bootMs();
    const known = this.#primary;
    if (!asksAll && known !== undefined && atMs - known.atMs < PROBE_INTERVAL_MS) return [known.probe];
    const ask = (some: readonly Address[]): Promise<Probe[]> =>
      Promise.all(some.map((member) => probeMember(member, callApi, PROBE_MS)));
    const probes = await ask(members.filter(({ name }) => name === known?.probe.name));
    if (probes[0]?.isPrimary !== true) this.#primary = undefined;
    if (asksAll || this.#primary === undefined)
      probes.push(...(await ask(members.filter(({ name }) => name !== known?.probe.name))));
    const probe = probes.find(({ isPrimary }) => isPrimary);
    this.#primary = probe && { probe, atMs };
    return probes.toSorted((a, b) => a.name.localeCompare(b.name));
  }

  #primaryVerdict({ systemId }: Ledger, probes: readonly Probe[], view: ClusterView | undefined): Verdict {
    const nowMs = this.#context.clock.bootMs();
    const leader = view?.leader;
    if (leader === undefined || probes.some(({ name, isReachable }) => isReachable && name === leader.name))
      this.#silentLeader = undefined;
    else if (this.#silentLeader?.term !== leader.term) this.#silentLeader = { term: leader.term, sinceMs: nowMs };
    if (probes.length === 0 && view === undefined) return UNKNOWN;
    // A cluster that is being created has no primary yet.
    if (systemId === '' && view !== undefined) return UNKNOWN;
    const leaderSilentMs = nowMs - (this.#silentLeader?.sinceMs ?? nowMs);
    return clusterVerdict('no_primary', noPrimarySummary({ probes, view, leaderSilentMs }));
  }

  #fromEtcd({ roster }: Ledger, view: ClusterView): readonly Verdict[] {
    const { replicaLagBytes, failoverWindowMs: windowMs } = this.#context.settings();
    const nowMs = Date.parse(this.#context.clock.wallAt());
    const events = () => storedEventsOf(this.#context.cluster().journals());
    const recent = { view, events, nowMs, windowMs };
    return [membersVerdict(view, roster, replicaLagBytes), failoverVerdict(recent), restoredVerdict(recent)];
  }
}

/** Undefined while this process or its agent cannot reach etcd. */
export function currentView(context: Pick<FeatureContext, 'cluster' | 'member'>): ClusterView | undefined {
  const { view, isCurrent } = context.cluster();
  return isCurrent && context.member?.status()?.isEtcdReachable !== false ? view : undefined;
}
