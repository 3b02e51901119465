// kornakctl stats load, stats growth, and stats queries for a period.
import { findMembers, memberNamed, requireMembers } from '../../../client/members/find.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { HOUR_MS } from '../../../core/basics/magnitudes.ts';
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import type { Session } from '../../../ctl/session.ts';
import { clusterGrowth, clusterLoad, type HistorySource, withNextStep } from '../../history/cluster-history.ts';
import type { ClusterGrowth, LoadReport, PeriodQuery } from '../../history/model.ts';
import { top } from '../../history/series.ts';
import { growthBlocks, loadBlocks, periodQueryBlocks } from './print-history.ts';
import { type MemberChoice, showReading, type ViewOptions } from './show-stats.ts';

export interface PeriodOptions extends ViewOptions {
  /** In ISO 8601. */
  readonly since?: string;
  readonly until?: string;
  readonly database?: string;
  readonly limit?: number;
  readonly sort?: string | undefined;
}

const WEIGHTS: Readonly<Record<string, (row: PeriodQuery) => number>> = {
  mean: (row) => row.mean_ms ?? row.total_ms,
  calls: (row) => row.calls,
  rows: (row) => row.rows,
};

export function showPeriod(view: 'load' | 'queries', options: PeriodOptions, session: Session): Promise<number> {
  const { since, until, database, limit, sort = 'total' } = options;
  const read = async (): Promise<LoadReport> => {
    const to = until === undefined ? Date.now() : Date.parse(until);
    const period = { from_ms: since === undefined ? to - HOUR_MS : Date.parse(since), to_ms: to };
    const source = await sourceOf(options, session);
    const load = await clusterLoad(source, { ...period, database, isOneMember: options.member !== undefined });
    const report = view === 'load' ? await withNextStep(source, load) : load;
    return { ...report, queries: top(report.queries, WEIGHTS[sort] ?? ((row) => row.total_ms), limit) };
  };
  return showReading({ ...options, view }, session, read, view === 'load' ? loadBlocks : periodQueryBlocks);
}

export function showGrowth(options: ViewOptions, session: Session): Promise<number> {
  const read = async (): Promise<ClusterGrowth> => clusterGrowth(await sourceOf(options, session));
  return showReading({ ...options, view: 'growth' }, session, read, growthBlocks);
}

async function sourceOf({ cluster, member, memberUrl }: MemberChoice, session: Session): Promise<HistorySource> {
  const found = await findMembers(namedCluster(cluster, session), session, memberUrl);
  if (member !== undefined) return { callApi: session.callApi, members: [memberNamed(found, member)] };
  const members = requireMembers(found);
  // The leader keeps the slots of the members that have left recently.
  const slots = found.reading?.view.status.retainSlots ?? [];
  const absent = slots.filter((slot) => !members.some(({ name }) => slotNameOf(name) === slot));
  return { callApi: session.callApi, members, absent };
}
