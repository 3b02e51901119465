import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { withParameters, callFeature } from '../../../client/feature-client.ts';
import type { Session } from '../../../ctl/session.ts';
import { watched } from '../../../ctl/terminal/watched.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { Refusal } from '../../../system/refusal.ts';
import { findMembers, type FoundMembers, memberNamed, requireMembers } from '../find-members.ts';
import { plainJson, withPlainErrors } from '../text.ts';
import { statsLines } from './print-stats.ts';
import type { Stats, StatsView } from '../stats/stats.ts';

export interface StatsOptions {
  readonly view: StatsView;
  readonly cluster: string | undefined;
  readonly everyMs: number | undefined;
  /** Defaults to the leader. */
  readonly member?: string;
  readonly memberUrl: readonly string[];
  readonly database?: string;
  readonly limit?: number;
  readonly sort?: string;
  readonly wide?: boolean;
  readonly json?: boolean;
}

/** Each round of a watch looks for the leader again, so it follows a failover. */
export async function showStats(options: StatsOptions, session: Session): Promise<number> {
  const { view, database, limit, sort, json = false, wide = false } = options;
  const cluster = namedCluster(options.cluster, session);
  const path = withParameters(`/stats/${view}`, { database, limit, sort });
  let isFirst = true;
  const show = async (): Promise<readonly string[]> => {
    const found = await findMembers(cluster, session, options.memberUrl);
    const member = options.member === undefined ? leaderOf(found) : memberNamed(found, options.member);
    const stats = await callFeature<Stats>(session, member, { feature: 'monitor', path });
    isFirst = false;
    return json ? [plainJson(stats)] : statsLines(stats, wide);
  };
  // A watch prints later errors on stdout, where a program expects JSON.
  const asJson = (error: unknown): readonly string[] => {
    if (!json || isFirst || !(error instanceof Refusal)) throw error;
    return [plainJson({ view, error: error.problem })];
  };
  await watched(options.everyMs, session.terminal, () => withPlainErrors(show()).catch(asJson), !json);
  return 0;
}

export function leaderOf(found: FoundMembers): Member {
  const leader = requireMembers(found).find(({ name }) => name === found.leader);
  if (leader === undefined) throw new Refusal(MONITOR_ERRORS.noLeader({ cluster: found.cluster }));
  return leader;
}
