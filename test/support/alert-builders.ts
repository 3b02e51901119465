import { memberStatusFrom } from '../../src/client/members/status.ts';
import { featureSettingsOf } from '../../src/config/features/feature-settings.ts';
import type { FeatureSettings } from '../../src/config/features/index.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';
import type { OperationRecord } from '../../src/core/operations/record.ts';
import type { Located } from '../../src/features/alerts/cli/check-result.ts';
import { EMPTY_LEDGER, type Incident, type Ledger } from '../../src/features/alerts/ledger/ledger.ts';
import type { MemberFacts } from '../../src/features/health/facts/member-facts.ts';
import { type History, membersFrom, type MemberSnapshot, type Snapshot } from '../../src/features/health/snapshot.ts';
import { type Verdict, verdictOf } from '../../src/features/health/verdict.ts';
import { at, leaderKey, member, view } from './core-builders.ts';

/** Decodes `kornak.alerts` of a member's file. Throws if it is invalid. */
export function alertSettings(alerts: object = {}): FeatureSettings['alerts'] {
  const decoded = featureSettingsOf({ local: { kornak: { alerts } }, shared: {} }, 'alerts');
  if ('errors' in decoded) throw new Error(decoded.errors.join('\n'));
  return decoded.settings;
}

export const NOW_MS = Date.parse('2030-01-10T00:00:00Z');

export const NO_HISTORY: History = {
  leaderSilentMs: 0,
  pausedMs: 0,
  isNewCluster: false,
  events: () => [],
  windowMs: 60_000,
};

/** `servers` is short for members of which only the facts are known. */
export type Parts = Partial<Snapshot> & { readonly servers?: readonly MemberFacts[] };

export function snapshotFor({ members = [], servers = [], ...parts }: Parts, alerts: object = {}): Snapshot {
  const all = membersFrom(parts.view, [...members, ...servers.map((facts) => ({ name: facts.member, facts }))]);
  return { cluster: 'c', nowMs: NOW_MS, limits: alertSettings(alerts), members: all, ...parts };
}

/** Evaluates the alerts, with these settings of `kornak.alerts`. */
export function verdictFor(parts: Parts, alerts: object = {}): Verdict {
  return verdictOf(snapshotFor({ history: NO_HISTORY, ...parts }, alerts));
}

/** What check has read from etcd. */
export function located(keys: ClusterView | undefined, operations: readonly OperationRecord[] = []): Located {
  const reading = keys && { view: keys, operations: () => operations };
  return { cluster: 'main', isComplete: true, reading, etcdError: keys ? undefined : 'etcd is unreachable' };
}

export function incident(more: Partial<Incident> = {}): Incident {
  return {
    id: 'i1',
    alert: 'no_primary',
    member: '',
    sequence: 1,
    summary: 'down',
    startedMs: 1000,
    stages: {},
    ...more,
  };
}

export function ledger(more: Partial<Ledger> = {}): Ledger {
  return { ...EMPTY_LEDGER, systemId: '7', ...more };
}

/** a leads, and b and c have replayed everything. */
export function healthyView(more: Partial<ClusterView> = {}): ClusterView {
  const replica = { replicationState: 'streaming', replayLsn: at(1000) };
  return view({
    leader: leaderKey('a'),
    members: [member('a', { role: 'primary' }), member('b', replica), member('c', replica)],
    status: { optime: at(1000), slots: {}, retainSlots: [] },
    ...more,
  });
}

export type Answer = Partial<
  MemberSnapshot & Record<'isPrimary' | 'isWritable' | 'isReachable' | 'isStreaming', boolean>
>;

/** A streaming replica by default. */
export function probe(name: string, answer: Answer = {}): MemberSnapshot {
  const { isPrimary = false, isWritable = isPrimary, isReachable = true, isStreaming = true, ...more } = answer;
  if (!isReachable) return { name, why: 'refused', ...more };
  const document = isWritable
    ? { role: 'primary' }
    : { role: 'replica', replication_state: isStreaming && 'streaming' };
  return { name, status: memberStatusFrom({ state: 'running', ...document }), isLeader: isPrimary, ...more };
}

/** The feature context of member a, on a simulated clock. */
export function alertContext(
  alerts: object,
  elapsedMs: () => number,
  keys = healthyView(),
  events: readonly object[] = [],
) {
  const settings = alertSettings(alerts);
  return {
    name: 'a',
    scope: 'main',
    clock: {
      bootMs: elapsedMs,
      wallAt: () => new Date(NOW_MS + elapsedMs()).toISOString(),
      after: () => () => undefined,
    },
    log: { log: () => undefined },
    settings: () => settings,
    sources: () => ({ local: {}, shared: {} }),
    isConfigured: () => true,
    onChange: () => undefined,
    onStop: () => undefined,
    cluster: () => ({ view: keys, isCurrent: true, journals: () => [events] }),
    keysOf: () => ({ get: () => undefined, list: () => [] }),
    operations: { list: () => [] },
    callApi({ url }: { url: string }) {
      const isPrimary = new URL(url).hostname === 'a';
      const status = isPrimary ? { role: 'primary' } : { role: 'replica', replication_state: 'streaming' };
      return Promise.resolve({
        kind: 'answered',
        status: isPrimary ? 200 : 503,
        body: JSON.stringify({ state: 'running', ...status }),
      });
    },
  };
}
