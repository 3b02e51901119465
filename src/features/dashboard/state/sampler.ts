// Collects the points of the charts from all members.
import type { Member } from '../../../core/model/cluster.ts';
import { callFeature } from '../../../client/feature-client.ts';
import type { Sample } from '../protocol.ts';
import type { DashboardSource } from '../source.ts';
import type { ActivityCounters } from '../status.ts';
import type { ClusterMonitor } from './cluster-monitor.ts';
import type { MemberCounters } from './history.ts';
import { memberRows } from './members.ts';

const BUDGET_MS = 4_000;

/** A member that does not answer leaves a gap in the charts. */
function ask<Body>(source: DashboardSource, member: Member | undefined, path: string): Promise<Body | undefined> {
  if (member === undefined) return Promise.resolve(undefined);
  return callFeature<Body>(source, member, { feature: 'dashboard', path, budgetMs: BUDGET_MS }).catch(() => undefined);
}

export function collectCounters(source: DashboardSource, monitor: ClusterMonitor): Promise<readonly MemberCounters[]> {
  const [facts, reachable] = [monitor.facts(), monitor.reachable()];
  return Promise.all(
    memberRows(facts).map(async ({ name, lagBytes }) => {
      const location = facts.probes.get(name)?.answer?.status?.location;
      const counters = await ask<ActivityCounters>(
        source,
        reachable.find((it) => it.name === name),
        '/counters',
      );
      const walPosition = location === undefined ? undefined : Number(location);
      return { name, lagBytes, walPosition, transactions: counters?.transactions, connections: counters?.connections };
    }),
  );
}

/** The longest history that a member's dashboard has. */
export async function earlierSamples(source: DashboardSource, members: readonly Member[]): Promise<readonly Sample[]> {
  const histories = await Promise.all(members.map((member) => ask<readonly Sample[]>(source, member, '/history')));
  return histories.map((samples) => samples ?? []).toSorted((a, b) => b.length - a.length)[0] ?? [];
}
