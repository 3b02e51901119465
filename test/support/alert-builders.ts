import { featureSettingsOf } from '../../src/config/features/feature-settings.ts';
import type { FeatureSettings } from '../../src/config/features/index.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';
import type { Facts } from '../../src/features/alerts/conditions/facts.ts';
import { type Verdict, verdictOf } from '../../src/features/alerts/conditions/finding.ts';
import type { Probe } from '../../src/features/alerts/probe.ts';
import { EMPTY_LEDGER, type Incident, type Ledger } from '../../src/features/alerts/ledger/ledger.ts';
import { at, leaderKey, member, view } from './core-builders.ts';

/** Decodes `kornak.alerts` of a member's file. Throws if it is invalid. */
export function alertSettings(alerts: object = {}): FeatureSettings['alerts'] {
  const decoded = featureSettingsOf({ local: { kornak: { alerts } }, shared: {} }, 'alerts');
  if ('errors' in decoded) throw new Error(decoded.errors.join('\n'));
  return decoded.settings;
}

export const NOW_MS = Date.parse('2030-01-10T00:00:00Z');

/** Evaluates the whole catalog, with these settings of `kornak.alerts`. */
export function verdictFor(facts: Partial<Facts>, alerts: object = {}): Verdict {
  const settings = alertSettings(alerts);
  return verdictOf({ nowMs: NOW_MS, limits: () => settings, ...facts });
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

/** A streaming replica by default. */
export function probe(name: string, more: Partial<Probe> = {}): Probe {
  return {
    name,
    isPrimary: false,
    isWritable: false,
    isReachable: true,
    isStreaming: true,
    detail: 'replica running',
    ...more,
  };
}
