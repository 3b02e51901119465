// Health checks, by path. Load balancers use many variants, so most checks match a substring. The first match wins.
import { lagLimit, type Query, tagsMatch } from '../http/query.ts';
import { isServingPrimary, leaderPosition, type Situation } from './situation.ts';
import { needsReindex } from '../../core/model/fitness.ts';
import { UPGRADE } from '../../core/model/restore.ts';

/** The status of the health check at `path`. HAProxy takes 404 to mean: keep the sessions, but send no new ones. */
export function healthStatus(path: string, query: Query, situation: Situation | undefined): 200 | 404 | 503 {
  if (situation === undefined || !isHealthy(path, query, situation)) return 503;
  return query.values.get('stale') === 'drain' && isStale(situation) ? 404 : 200;
}

function isStale({ leads, role, readLagMs, config: { maxReadLagMs = 0 } }: Situation): boolean {
  return !leads && role === 'replica' && maxReadLagMs > 0 && readLagMs > maxReadLagMs;
}

export function isHealthy(path: string, query: Query, situation: Situation): boolean {
  const check = CHECKS.find(({ matches }) => matches(path));
  if (check === undefined) return false;
  if (check.ignoresTags !== true && !isSelected(query, situation)) return false;
  return check.isGood(situation, query);
}

function isSelected(query: Query, { observation: { self } }: Situation): boolean {
  return tagsMatch(query, self.tags) && (query.values.get('site') ?? self.site) === self.site;
}

interface Check {
  readonly matches: (path: string) => boolean;
  readonly ignoresTags?: true;
  readonly isGood: (situation: Situation, query: Query) => boolean;
}

const contains =
  (...parts: readonly string[]) =>
  (path: string): boolean =>
    parts.some((part) => path.includes(part));

const is =
  (...paths: readonly string[]) =>
  (path: string): boolean =>
    paths.includes(path);

const CHECKS: readonly Check[] = [
  { matches: contains('standby_leader', 'standby-leader'), ignoresTags: true, isGood: isStandbyLeader },
  { matches: contains('leader'), ignoresTags: true, isGood: ({ leads }) => leads },
  {
    matches: (path) => path === '/' || contains('primary', 'master', 'read-write')(path),
    ignoresTags: true,
    isGood: isServingPrimary,
  },
  { matches: contains('replica'), isGood: isReplica },
  {
    matches: (path) => path.includes('read-only') && !contains('sync', 'quorum')(path),
    isGood: (situation, query) => isAnyLeader(situation) || isReplica(situation, query),
  },
  { matches: contains('health'), isGood: ({ state }) => state === 'running' },
  { matches: is('/sync', '/synchronous'), isGood: isStandbyOf('sync_standby') },
  { matches: is('/quorum'), isGood: isStandbyOf('quorum_standby') },
  {
    matches: is('/async', '/asynchronous'),
    isGood: (situation, query) =>
      situation.view !== undefined && situation.syncStandby === undefined && isReplica(situation, query),
  },
  { matches: is('/read-only-sync', '/read-only-synchronous'), isGood: isReadOnly('sync_standby') },
  { matches: is('/read-only-quorum'), isGood: isReadOnly('quorum_standby') },
];

function isStandbyLeader({ leads, isStandbyCluster, role }: Situation): boolean {
  return leads && isStandbyCluster && (role === 'replica' || role === 'standby_leader');
}

function isAnyLeader(situation: Situation): boolean {
  return isServingPrimary(situation) || isStandbyLeader(situation);
}

function isReplica(situation: Situation, query: Query): boolean {
  const { role, state, observation, leads, isStandbyCluster, replicationState } = situation;
  if (role !== 'replica' || state !== 'running' || (leads && isStandbyCluster)) return false;
  if (observation.self.tags['noloadbalance'] || needsReindex({ kornak: observation.postgres.fitness })) return false;
  if (isBeingUpgraded(situation)) return false;
  const wanted = query.values.get('replication_state');
  return (wanted === undefined || wanted === replicationState) && !isLagging(situation, query);
}

/** The request of a major upgrade stays until the replicas have replayed the rebuild of the indexes, which give wrong answers before that. */
function isBeingUpgraded({ view }: Situation): boolean {
  const run = view?.restore?.value?.run;
  return run?.kind === UPGRADE && run.phase === 'starting';
}

/** Whether the lag exceeds the `lag` parameter. */
function isLagging({ view, sql }: Situation, query: Query): boolean {
  const limit = lagLimit(query);
  const reference = leaderPosition({ view, sql });
  if (limit === undefined || reference === 0n || sql?.kind !== 'standby') return false;
  return reference > sql.replayedLsn + limit;
}

function isStandbyOf(kind: 'sync_standby' | 'quorum_standby'): Check['isGood'] {
  return (situation, query) =>
    situation.view !== undefined && situation.syncStandby === kind && isReplica(situation, query);
}

function isReadOnly(kind: 'sync_standby' | 'quorum_standby'): Check['isGood'] {
  return (situation, query) =>
    situation.view !== undefined && (isAnyLeader(situation) || isStandbyOf(kind)(situation, query));
}
