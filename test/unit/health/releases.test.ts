import { expect, test } from 'vitest';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { snapshotAfter } from '../../support/health-cases.ts';

const host = (distribution: string, etcd: string) => ({
  inspection: { platform: { distribution, node_version: '99.0.0' } },
  endpoint: { version: etcd },
});
const OLD = host('debian 12', '3.4.23');
const NEW = host('debian 13', '3.5.16');
const more = { isFromSetup: true, hasSetupEtcd: true };

test.each([
  ['Upgrade b next', { a: OLD, b: OLD, c: NEW }],
  ['Switch over to b, and then upgrade a', { a: OLD, b: NEW, c: NEW }],
  ['Upgrade c next', { a: NEW, b: NEW, c: OLD }],
  ['Upgrade and reboot the host of', { a: NEW, b: NEW, c: host('debian 13', '3.4.23') }],
])('on mixed releases, doctor says "%s", and advises no update', (step, hosts) => {
  const { findings } = diagnose(snapshotAfter({ ...hosts, more }));
  expect(findings.find(({ id }) => id === 'release-mismatch')?.fix).toContain(step);
  expect(JSON.stringify(findings)).not.toContain('setup update');
});
