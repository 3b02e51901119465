import { expect, onTestFinished, test, vi } from 'vitest';
import { inspectionLines, planLines } from '../../../src/features/restore/cli/texts.ts';
import type { RestorePlan } from '../../../src/features/restore/status.ts';

const PLAN: RestorePlan = {
  cluster: 'demo',
  member: 'a',
  mode: 'in_place',
  target: { kind: 'time', value: '2024-01-16T12:00:00.000Z' },
  timeline: 1,
  source: 'stanza demo in /backup',
  backup: { label: '20240116-010000F', finished_at: '2024-01-16T01:00:00.000Z', bytes: 1 },
  wal: { first: '000000010000000000000002', last: '000000010000000000000003', gap: null },
  replaces: ['a'],
  discarded_wal_bytes: null,
  data_dir: '/data',
  notes: [],
};

test.each([
  ['UTC', ['12:00:00']],
  ['Europe/London', ['12:00:00']],
  ['Europe/Berlin', ['12:00:00', '13:00:00']],
])('in %s, the plan shows the target as %j', (zone, times) => {
  vi.stubEnv('TZ', zone);
  onTestFinished(() => void vi.unstubAllEnvs());
  const target = planLines(PLAN, false).find((line) => line.includes('Target:'));
  expect(target?.match(/\d\d:\d\d:\d\d/g)).toEqual(times);
});

test('the command that connects to an inspected copy can be pasted into a shell', () => {
  const places = { port: 5433, account: 'pg', socket_dir: '/my data', data_dir: '/copy' };
  const lines = inspectionLines({ member: 'a', target: PLAN.target, stopped: '', user: 'db admin', ...places });
  expect(lines.join('\n')).toContain("sudo -u pg psql -h '/my data' -p 5433 -U 'db admin'");
});
