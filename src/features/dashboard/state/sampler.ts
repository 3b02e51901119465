// Collects the points of the charts from all members.
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { memberIn } from '../../health/snapshot.ts';
import { ROUTING_API } from '../../routing/api.ts';
import { DASHBOARD_API } from '../api.ts';
import type { Sample, Series } from '../protocol.ts';
import type { DashboardSource } from '../source.ts';
import type { ClusterMonitor } from './cluster-monitor.ts';
import type { MemberCounters } from './history.ts';
import { memberRows } from './members.ts';

const BUDGET_MS = 4_000;

/** A member that does not answer leaves a gap in the charts. */
function ask<Body>(
  source: DashboardSource,
  member: Member | undefined,
  call: FeatureCall<Body>,
): Promise<Body | undefined> {
  if (member === undefined) return Promise.resolve(undefined);
  return callFeature(source, member, { ...call, budgetMs: BUDGET_MS }).catch(() => undefined);
}

export function collectCounters(source: DashboardSource, monitor: ClusterMonitor): Promise<readonly MemberCounters[]> {
  const [snapshot, reachable] = [monitor.snapshot(), monitor.reachable()];
  return Promise.all(
    memberRows(snapshot).map(async ({ name, lagBytes }) => {
      const location = memberIn(snapshot, name)?.status?.location;
      const member = reachable.find((it) => it.name === name);
      const local = member?.name === source.name ? source.local : undefined;
      const counters = await (local?.counters() ??
        ask(source, member, { ...DASHBOARD_API.counters, params: { partial: true } }));
      const walPosition = location === undefined ? undefined : Number(location);
      return { ...counters, name, lagBytes, walPosition };
    }),
  );
}

/** The clients that wait in each PgBouncer. Every member has the answer in memory, so the leader is the last choice. */
export async function poolQueues(source: DashboardSource, monitor: ClusterMonitor): Promise<Series> {
  const member = monitor.reachable().findLast(({ data }) => data.kornak !== undefined);
  const proxies = source.local?.proxies() ?? (await ask(source, member, ROUTING_API.status))?.proxies ?? [];
  return Object.fromEntries(
    proxies.flatMap((it) => (it.state === 'ok' && it.waiting !== undefined ? [[it.router, it.waiting]] : [])),
  );
}

/** The longest history that a member's dashboard has. Kornak 0.2 keeps only an hour. */
export async function earlierSamples(source: DashboardSource, members: readonly Member[]): Promise<readonly Sample[]> {
  const histories = await Promise.all(
    members.map(
      async (member) =>
        (await ask(source, member, DASHBOARD_API.lastDay)) ?? ask(source, member, DASHBOARD_API.lastHour),
    ),
  );
  return histories.map((samples) => samples ?? []).toSorted((a, b) => b.length - a.length)[0] ?? [];
}
