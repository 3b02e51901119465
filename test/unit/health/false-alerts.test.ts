import { describe, expect, test } from 'vitest';
import { VirtualIpGrace } from '../../../src/features/alerts/virtual-ip-grace.ts';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { CAUSES, snapshotAfter } from '../../support/health-cases.ts';

test('a standby cluster does not report the closed write port of its virtual IP', () => {
  const snapshot = snapshotAfter({ ...CAUSES.virtual_ip_down, config: { standby_cluster: { host: 'source' } } });
  const verdict = verdictOf(snapshot, ['virtual_ip_down', 'virtual_ip_unreachable']);
  expect(verdict.findings).toEqual([]);
  expect(verdict.covers({ alert: 'virtual_ip_down', member: '' })).toBe(true);
});

describe('a virtual IP that is being installed', () => {
  const up = { address: '10.0.0.100', hosts: ['a'], error: null, is_held: false, is_keepalived_stopped: false };
  const down = { ...up, error: 'EHOSTUNREACH', is_keepalived_stopped: true };
  const recent = { ageMs: 30_000, isInstalling: false };

  test('is judged once setup has had time to start keepalived', () => {
    const grace = new VirtualIpGrace('a');
    expect(grace.applies(down, recent)).toBe(true);
    expect(grace.applies(down, { ageMs: 3_600_000, isInstalling: true })).toBe(true);
    expect(grace.applies(down, { ageMs: 3_600_000, isInstalling: false })).toBe(false);
  });

  test('is judged as soon as it has worked, until the address changes', () => {
    const grace = new VirtualIpGrace('a');
    expect(grace.applies(up, recent)).toBe(false);
    expect(grace.applies(down, { ...recent, isInstalling: true })).toBe(false);
    expect(grace.applies({ ...down, address: '10.0.0.101' }, recent)).toBe(true);
  });

  test('waits for keepalived only on a proxy host', () => {
    const elsewhere = { ...up, is_keepalived_stopped: true };
    expect(['a', 'b'].map((name) => new VirtualIpGrace(name).applies(elsewhere, recent))).toEqual([true, false]);
  });
});
