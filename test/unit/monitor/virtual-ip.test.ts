import { expect, it } from 'vitest';
import type { VirtualIpFacts } from '../../../src/features/health/facts/inspection.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { snapshotFor } from '../../support/alert-builders.ts';

const IDLE = {
  address: '10.0.0.100',
  hosts: ['pg1', 'pg2'],
  error: null,
  is_held: false,
  is_keepalived_stopped: false,
};
const HELD = { is_held: true };
const FAILS = { error: 'timeout' };
const STOPPED = { is_keepalived_stopped: true };

it.each<[string, (Partial<VirtualIpFacts> | undefined)[], string]>([
  ['the cluster has none', [undefined], ''],
  ['only a node without proxies lacks keepalived', [HELD, {}, STOPPED], ''],
  ['no host has it', [FAILS, FAILS], 'critical virtual-ip-down'],
  ['a host that was not inspected may have it', [FAILS, undefined], 'warning virtual-ip-down'],
  ['only its own host reaches it', [HELD, FAILS], 'warning virtual-ip-down'],
  ['two hosts have it', [HELD, HELD], 'warning virtual-ip-duplicate'],
  ['a proxy host could not take it', [HELD, STOPPED], 'warning keepalived-stopped'],
])('doctor judges the virtual IP if %s', (_, views, expected) => {
  const members = views.map((view, index) => ({
    name: `pg${index + 1}`,
    virtualIp: view && { ...IDLE, ...view },
  }));
  expect(
    diagnose(snapshotFor({ members, lastLeader: 'pg1' }))
      .findings.map(({ severity, id }) => `${severity} ${id}`)
      .join(),
  ).toBe(expected);
});
