import { expect, onTestFinished, test, vi } from 'vitest';
import { Dashboard } from '../../../src/features/dashboard/dashboard.ts';
import type { Overview } from '../../../src/features/dashboard/protocol.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

const ALERTS = { member: 'pg1', alerts: [], pending: [], resolved: [], silences: [], channels: [] };
const DOCTOR = { cluster: 'shop', checked_at: '', status: 'ok', members: [], notes: [], skipped: [] };
const FINDING = {
  id: 'disk-full',
  fix: '',
  condition: 'disk_full',
  severity: 'critical',
  member: 'pg1',
  summary: 'full',
  evidence: [],
  commands: [],
};

/** Each visit returns the levels of the headlines that its page has shown until the checks were complete. */
function setUp() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'] });
  const cluster = new MockCluster();
  const world = { findings: [] as readonly object[] };
  cluster.routes['GET /kornak/monitor/doctor'] = () => ({ ...DOCTOR, ...world });
  cluster.routes['GET /kornak/alerts/status'] = () => ALERTS;
  const dashboard = new Dashboard(cluster.source());
  onTestFinished(() => {
    dashboard.stop();
    vi.useRealTimers();
  });
  const visit = async (afterMs: number): Promise<readonly string[]> => {
    await vi.advanceTimersByTimeAsync(afterMs);
    const levels = new Set<string>();
    const leave = dashboard.watch((frame) => {
      const [, data] = /^event: overview\ndata: (.*)/.exec(Buffer.from(frame).toString()) ?? [];
      if (data !== undefined) levels.add((JSON.parse(data) as Overview).verdict.level);
    });
    await vi.advanceTimersByTimeAsync(2_000);
    leave();
    return [...levels];
  };
  return { world, visit };
}

test('a page shows neither the health nor the problems of an earlier visit', async () => {
  const { world, visit } = setUp();
  expect(await visit(1_000)).toEqual(['info', 'ok']);
  world.findings = [FINDING];
  expect(await visit(20_000)).toEqual(['info', 'critical']);
  world.findings = [];
  expect(await visit(600_000)).toEqual(['info', 'ok']);
});

test('a page that is reloaded keeps its headline', async () => {
  const { visit } = setUp();
  await visit(1_000);
  expect(await visit(500)).toEqual(['ok']);
});
