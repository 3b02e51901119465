import { describe, expect, test } from 'vitest';
import type { StoredEvent } from '../../../src/core/explain/failover-chain.ts';
import { FirstReplicas } from '../../../src/features/alerts/first-replicas.ts';
import { isMachineSilenced, isSilenced } from '../../../src/features/alerts/ledger/queue.ts';
import { keyOf, verdictOf } from '../../../src/features/health/verdict.ts';
import { ledger, NOW_MS } from '../../support/alert-builders.ts';
import { CAUSES, type Change, DEAD_MACHINE, snapshotAfter } from '../../support/health-cases.ts';

describe('a silence of member c', () => {
  function sent(change: Change, { alert = 'all', endsMs = NOW_MS + 1 } = {}): readonly string[] {
    const silenced = ledger({ silences: [{ id: '1', alert, member: 'c', reason: '', endsMs, keepMs: endsMs }] });
    const verdict = verdictOf(snapshotAfter(change));
    expect(verdict.findings).not.toEqual([]);
    return verdict.findings
      .filter((each) => !isSilenced(silenced, each, NOW_MS) && !isMachineSilenced(silenced, each, verdict, NOW_MS))
      .map(keyOf);
  }

  const failure = { hop: 'pgbouncer', code: 'KN0594', message: 'the login failed', hint: '' } as const;
  const probed = (...failing: readonly string[]): Change['more'] => ({
    clientProbe: {
      prober: 'b',
      endpoints: ['a', 'b', 'c'].map((host) => ({
        kind: 'pool',
        host,
        address: `${host}:6432`,
        ...(failing.includes(host) ? { state: 'failing', failure } : { state: 'ok' }),
      })),
    },
  });
  const REBOOT = { c: DEAD_MACHINE, more: probed('c') };
  const OFFLINE = { proxy: { state: 'offline' } } as const;

  test("covers its machine's etcd member, proxies and endpoints until it ends", () => {
    expect([sent(REBOOT), sent(CAUSES.proxy_failing)]).toEqual([[], []]);
    const ofMachine = ['etcd_member_down/', 'proxy_offline/', 'endpoint_failing/'];
    expect(sent(REBOOT, { alert: 'member_down' })).toEqual(ofMachine);
    expect(sent(REBOOT, { endsMs: NOW_MS })).toEqual(expect.arrayContaining(ofMachine));
  });

  test.each<[string, Change]>([
    ['etcd_member_down/', { ...REBOOT, b: { endpoint: { state: 'unreachable' } } }],
    ['proxy_offline/', { ...REBOOT, b: OFFLINE }],
    ['endpoint_failing/', { ...REBOOT, more: probed('b', 'c') }],
    ['writes_failing/', { ...REBOOT, more: probed('a', 'b', 'c') }],
    ['proxy_failing/', { ...CAUSES.proxy_failing, a: OFFLINE, b: OFFLINE }],
    ['etcd_unreachable/', { c: { more: { etcdError: 'no answer' } } }],
    ['no_primary/', CAUSES.no_primary],
  ])('does not cover %s if more than that machine is concerned', (alert, change) => {
    expect(sent(change)).toContain(alert);
  });
});

describe('a new cluster', () => {
  const STARTING = { key: { state: 'starting', replicationState: undefined }, status: { state: 'starting' } };
  const CONNECTING = { key: { replicationState: undefined }, status: { replication_state: undefined } };

  /** The alerts for the last of these states. */
  function sent(minutes: number, ...changes: readonly Change[]): readonly string[] {
    const first = new FirstReplicas();
    const snapshots = changes.map(snapshotAfter);
    const events = () => [{ kind: 'cluster.bootstrapped', wallMs: NOW_MS - 60_000 * minutes } as StoredEvent];
    for (const { view } of snapshots) first.note(view);
    return snapshots.slice(-1).flatMap((snapshot) => {
      const { findings } = verdictOf(snapshot);
      expect(findings).not.toEqual([]);
      return findings
        .filter((each) => snapshot.view && !first.explains(each, snapshot.view, events, NOW_MS))
        .map(keyOf);
    });
  }

  test('sends nothing while its replicas start, for a quarter of an hour', () => {
    expect([sent(14, { b: STARTING, c: STARTING }), sent(14, { b: CONNECTING, c: CONNECTING })]).toEqual([[], []]);
    expect(sent(16, { b: STARTING, c: STARTING })).toEqual(expect.arrayContaining(['member_down/b', 'no_candidate/']));
  });

  test('reports a replica that has streamed before, a lost machine and a lost primary', () => {
    expect(sent(1, { c: STARTING }, { b: STARTING, c: STARTING })).toEqual(['member_down/b']);
    expect(sent(1, { b: STARTING, c: DEAD_MACHINE })).toContain('member_down/c');
    expect(sent(1, { ...CAUSES.no_primary, b: STARTING })).toContain('no_primary/');
  });
});
