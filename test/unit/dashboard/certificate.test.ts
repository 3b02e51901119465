import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DASHBOARD_ERRORS } from '../../../src/errors/features/dashboard.ts';
import { MemberDashboard } from '../../../src/features/dashboard/member-dashboard.ts';
import { makeCertificates } from '../../support/certificates.ts';

test('the dashboard serves a certificate that replaces one which has long been unchanged', async () => {
  const first = makeCertificates();
  const next = makeCertificates();
  const dashboard = new MemberDashboard({
    settings: () => ({ listen: { host: '127.0.0.1', port: 0 }, certFile: first.serverCert, keyFile: first.serverKey }),
    cluster: () => ({ view: undefined, isCurrent: false, journals: () => [] }),
    signal: new AbortController().signal,
    log: { log: () => undefined },
  } as never);
  onTestFinished(async () => {
    vi.useRealTimers();
    await dashboard.stop();
    for (const each of [first, next]) each.remove();
  });
  const served = async () => {
    await dashboard.reconcile();
    const port = Number(new URL(dashboard.status().url ?? '').port);
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { fingerprint } = socket.getPeerCertificate();
    socket.destroy();
    return fingerprint;
  };
  const before = await served();
  vi.setSystemTime(Date.now() + 60_000);
  expect([await served(), await served()]).toEqual([before, before]);
  copyFileSync(next.serverCert, first.serverCert);
  expect(await served()).toBe(before);
  expect(dashboard.status().problem).not.toBeNull();
  copyFileSync(next.serverKey, first.serverKey);
  expect(await served()).not.toBe(before);
  expect(dashboard.status().problem?.code).not.toBe(DASHBOARD_ERRORS.unusableCertificate.code);
});
