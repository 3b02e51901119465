// Gathers what this member can see in every round.
import { periodic } from '../../api/client.ts';
import { storedEventsOf } from '../../api/status/stored-event.ts';
import { memberAt } from '../../client/members/find.ts';
import { probeMember } from '../../client/members/probe.ts';
import { isDemotedForSwitch } from '../../core/model/cluster-switch.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { FeatureContext } from '../feature.ts';
import { frozenLeader, isServing, isSilent, type MemberSnapshot, type Snapshot } from '../health/snapshot.ts';
import { AbsentLeader, type ServerCheck, serverCheckOf } from './absent-leader.ts';
import { FirstStart } from './first-start.ts';
import type { KnownMember, Ledger } from './ledger/ledger.ts';
import { addressesOf } from './ledger/roster.ts';
import { isActive } from './ledger/transitions.ts';
import { hasOtherClaim, withServerAnswer } from './probe.ts';
import { lookupFailure } from '../../system/remembered-names.ts';
import { hostOf } from '../health/topology.ts';

export interface Observation {
  readonly parts: Pick<Snapshot, 'view' | 'roster' | 'members' | 'history'>;
  /** The members that have just failed to answer. */
  readonly unreachable: readonly string[];
}

/** A healthy primary is not asked again within this time, which means in every other round. */
const PROBE_INTERVAL_MS = 3_000;
const PROBE_MS = 2_000;

export class Observer {
  readonly #context: FeatureContext<'alerts'>;
  readonly #absentLeader: AbsentLeader;
  readonly #firstStart = new FirstStart();
  #primary: { readonly probe: MemberSnapshot; readonly atMs: number } | undefined;
  #pausedSinceMs: number | undefined;
  #silentLeader: { readonly term: number; readonly sinceMs: number } | undefined;

  constructor(context: FeatureContext<'alerts'>, checkServer: ServerCheck = serverCheckOf(context)) {
    this.#context = context;
    this.#absentLeader = new AbsentLeader(context.clock, checkServer);
  }

  /** Turns false as soon as the primary fails to answer, before the other members have been asked. */
  get hasPrimary(): boolean {
    const view = currentView(this.#context);
    return this.#primary !== undefined && frozenLeader(view) === undefined && !isDemotedForSwitch(view);
  }

  async observe(ledger: Ledger): Promise<Observation> {
    const startMs = this.#context.clock.bootMs();
    this.#absentLeader.check();
    const probes = await this.#probe(addressesOf(ledger), this.#suspectsSecondPrimary(ledger));
    const view = currentView(this.#context);
    this.#absentLeader.note(probes, view);
    const { name: self, member } = this.#context;
    const reachesEtcd = member?.status()?.isEtcdReachable ?? view !== undefined;
    const nowMs = this.#context.clock.bootMs();
    if (view !== undefined)
      this.#pausedSinceMs = view.config.value?.paused === true ? (this.#pausedSinceMs ?? nowMs) : undefined;
    const events = () => storedEventsOf(this.#context.cluster().journals());
    return {
      parts: {
        view,
        roster: ledger.roster,
        members: [...probes, { name: self, etcdError: reachesEtcd ? null : 'no answer' }],
        history: {
          observer: self,
          unresolved: addressesOf(ledger).flatMap(({ name, apiUrl }) => {
            const failure = lookupFailure(hostOf(apiUrl));
            return failure === undefined ? [] : [{ ...failure, member: name }];
          }),
          isLeaderWritable: this.#absentLeader.wasWritableAfter(startMs - PROBE_INTERVAL_MS),
          leaderSilentMs: this.#leaderSilentMs(probes, view),
          pausedMs: nowMs - (this.#pausedSinceMs ?? nowMs),
          isNewCluster: this.#firstStart.isAwaited({ nowMs, view, systemId: ledger.systemId, probes, events }),
          events,
          windowMs: this.#context.settings().failoverWindowMs,
        },
      },
      unreachable: probes.filter(isSilent).map(({ name }) => name),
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
  async #probe(members: readonly KnownMember[], asksAll: boolean): Promise<readonly MemberSnapshot[]> {
    const callApi = periodic(this.#context.callApi);
    const atMs = this.#context.clock.bootMs();
    const known = this.#primary;
    if (!asksAll && known !== undefined && atMs - known.atMs < PROBE_INTERVAL_MS) return [known.probe];
    const ask = (some: readonly KnownMember[]): Promise<MemberSnapshot[]> =>
      Promise.all(
        some.map(({ name, apiUrl }) =>
          probeMember(memberAt(name, apiUrl), { callApi }, { budgetMs: PROBE_MS, checksLock: true }),
        ),
      );
    const probes = await ask(members.filter(({ name }) => name === known?.probe.name));
    if (!probes.some((each) => isServing(each))) this.#primary = undefined;
    if (asksAll || this.#primary === undefined)
      probes.push(...(await ask(members.filter(({ name }) => name !== known?.probe.name))));
    const probe = probes.find((each) => isServing(each));
    this.#primary = probe && { probe, atMs };
    const checked = probe === undefined ? await Promise.all(probes.map((each) => this.#askServer(each))) : probes;
    return checked.toSorted((a, b) => a.name.localeCompare(b.name));
  }

  /** The last known address will do, because etcd may be silent too. */
  #askServer(probe: MemberSnapshot): Promise<MemberSnapshot> {
    const published = this.#context.cluster().view?.members.find(({ name }) => name === probe.name)?.data.connUrl;
    return withServerAnswer(probe, published ?? this.#context.member?.status()?.connUrls?.[probe.name], PROBE_MS);
  }

  #leaderSilentMs(probes: readonly MemberSnapshot[], view: ClusterView | undefined): number {
    const nowMs = this.#context.clock.bootMs();
    const leader = view?.leader;
    if (leader === undefined || probes.some(({ name, status }) => status !== undefined && name === leader.name))
      this.#silentLeader = undefined;
    else if (this.#silentLeader?.term !== leader.term) this.#silentLeader = { term: leader.term, sinceMs: nowMs };
    return nowMs - (this.#silentLeader?.sinceMs ?? nowMs);
  }
}

/** Undefined while this process or its agent cannot reach etcd. */
export function currentView(context: Pick<FeatureContext, 'cluster' | 'member'>): ClusterView | undefined {
  const { view, isCurrent } = context.cluster();
  return isCurrent && context.member?.status()?.isEtcdReachable !== false ? view : undefined;
}
