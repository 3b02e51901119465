// One member's alerts on a simulated clock, with a real receiver where notifications matter.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Alerting } from '../../../src/features/alerts/alerting.ts';
import { LedgerFile } from '../../../src/features/alerts/ledger/ledger-file.ts';
import { alertContext, healthyView, incident, ledger, NOW_MS } from '../../support/alert-builders.ts';
import { member } from '../../support/core-builders.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

test(
  'a refusing channel is reported on the other one, and the heartbeat stops while both refuse',
  { timeout: 120_000 },
  async () => {
    const http = await startHttpReceiver();
    const refusing = new Set(['/revoked']);
    http.respond = (response, { path }) => response.writeHead(refusing.has(path) ? 404 : 200).end();
    const channels = ['revoked', 'hook'].map((name) => ({ name, webhook: { url: `${http.url}/${name}` } }));
    let elapsedMs = 0;
    const context = alertContext(
      { channels, heartbeat_url: `${http.url}/beat`, heartbeat_interval: 1 },
      () => elapsedMs,
    );
    const dir = mkdtempSync(join(tmpdir(), 'kornak-alerts-'));
    const file = new LedgerFile(dir, context.log);
    onTestFinished(async () => {
      http.close();
      await file.save();
      rmSync(dir, { recursive: true });
    });
    file.set(ledger({ incidents: [incident({ alert: 'disk_filling', member: 'a', startedMs: NOW_MS })] }));
    const alerting = new Alerting(context as never, file);
    const afterRounds = (read: () => unknown) =>
      expect.poll(
        async () => {
          elapsedMs += 2_000;
          await alerting.evaluate();
          return read();
        },
        { timeout: 30_000, interval: 20 },
      );
    const received = () => http.notifications().map(({ status, alert }) => `${status} ${alert}`);
    const count = (wanted: string): number => http.requests.filter(({ path }) => path === wanted).length;

    await afterRounds(received).toEqual(['firing disk_filling', 'firing channel_failing']);
    await afterRounds(() => count('/beat')).toBeGreaterThan(count('/beat') + 1);

    refusing.add('/hook');
    elapsedMs += 86_400_000;
    await afterRounds(() => alerting.heartbeat.status()?.state).toBe('failing');
    const beats = count('/beat');
    await afterRounds(() => count('/hook')).toBeGreaterThan(count('/hook') + 1);
    // One request may have been in flight.
    expect(count('/beat')).toBeLessThanOrEqual(beats + 1);

    refusing.clear();
    await afterRounds(received).toContain('resolved channel_failing');
    await afterRounds(() => count('/beat')).toBeGreaterThan(beats + 1);
  },
);

test('replicas that start slowly after the installation fire no alert for a quarter of an hour', async () => {
  let elapsedMs = 0;
  const members = [member('a', { role: 'primary' }), ...['b', 'c'].map((name) => member(name, { state: 'starting' }))];
  const installed = { kind: 'cluster.bootstrapped', member: 'a', wallAt: new Date(NOW_MS).toISOString() };
  const context = alertContext({}, () => elapsedMs, healthyView({ members }), [installed]);
  const callApi = (call: { url: string }) =>
    new URL(call.url).hostname === 'a'
      ? context.callApi(call)
      : Promise.resolve({ kind: 'answered', status: 503, body: '{"state": "starting"}' });
  const dir = mkdtempSync(join(tmpdir(), 'kornak-alerts-'));
  const file = new LedgerFile(dir, context.log);
  onTestFinished(() => file.save().then(() => rmSync(dir, { recursive: true })));
  const alerting = new Alerting({ ...context, callApi } as never, file);
  const firedBy = async (minute: number): Promise<readonly string[]> => {
    for (; elapsedMs < 60_000 * minute; elapsedMs += 10_000) await alerting.evaluate();
    return alerting.ledger.incidents.map(({ alert }) => alert);
  };
  expect(await firedBy(15)).toEqual([]);
  expect(await firedBy(16)).toEqual(expect.arrayContaining(['member_down', 'no_candidate']));
});
