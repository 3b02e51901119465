import { expect, test } from 'vitest';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { loginFailure } from '../../../src/features/probe/diagnose.ts';
import type { Endpoint } from '../../../src/features/probe/endpoints.ts';
import type { EndpointStatus } from '../../../src/features/probe/status.ts';
import { ClientGroups, largestGroup } from '../../../src/features/routing/pgbouncer/client-groups.ts';
import { snapshotAfter } from '../../support/health-cases.ts';

const clients = (count: number, user: string, name: (index: number) => string, addr = '10.0.0.5') =>
  Array.from({ length: count }, (_, index) => ({ user, database: 'shop', application_name: name(index), addr }));
const LEAK = [...clients(12, 'shop', () => 'mail-worker'), ...clients(5, 'shop', () => 'web', '10.0.0.6')];

test('the largest group is an application, or else its user', () => {
  const common = { user: 'shop', database: 'shop' };
  expect(largestGroup(LEAK)).toEqual({ ...common, count: 12, application: 'mail-worker', address: '10.0.0.5' });
  const workers = [...clients(9, 'shop', (index) => `worker ${index}`), ...clients(3, 'report', () => 'bi')];
  expect(largestGroup(workers)).toEqual({ ...common, count: 9, address: '10.0.0.5' });
  expect(largestGroup([{ user: 'kornak', database: 'pgbouncer' }])).toBeUndefined();
});

test('the clients are listed only near the limit, and at once when it is reached', async () => {
  const groups = new ClientGroups();
  const asked = [] as number[];
  for (const [step, percent] of [10, 65, 70, 90, 95, 100, 100, 20].entries())
    await groups.largest(
      { query: () => (asked.push(percent), Promise.resolve(LEAK)) },
      { clientLimit: 20, clientsUsedPercent: percent },
      step * 5_000,
    );
  expect(asked).toEqual([70, 100]);
});

test.each([
  [20, 'mail-worker'],
  [6_000, undefined],
])('a group is named only if most of the %i connections have logged in', async (clientLimit, application) => {
  const admin = { query: () => Promise.resolve(LEAK) };
  const group = await new ClientGroups().largest(admin, { clientLimit, clientsUsedPercent: 100 }, 0);
  expect(group?.application).toBe(application);
});

function verdictWith(percent: number, ...states: readonly EndpointStatus['state'][]) {
  const error = { code: '08P01', detail: 'no more connections allowed (max_client_conn)' };
  const failure = loginFailure({ kind: 'pool', host: 'a' } as Endpoint, error, []);
  const endpoints = states.map((state, index): EndpointStatus => {
    const host = 'abc'.charAt(index);
    return { kind: 'pool', host, address: `${host}:6432`, state, ...(state !== 'ok' && { failure }) };
  });
  const usage = { clientLimit: 20, clientsUsedPercent: percent, largestClientGroup: largestGroup(LEAK) };
  const more = { clientProbe: { prober: 'b', endpoints }, isFromSetup: true };
  return verdictOf(snapshotAfter({ a: { proxy: { kind: 'pgbouncer', ...usage } }, more }));
}

test('a full PgBouncer raises one alert, which names the leak', () => {
  const { findings, covers } = verdictWith(100, 'failing', 'ok');
  expect(findings.map(({ alert }) => alert)).toEqual(['proxy_full']);
  expect(findings[0]?.summary).toMatch(/max_client_conn \(20\).*mail-worker.*10\.0\.0\.5, with 12 connections/);
  // An earlier warning must not be announced as resolved.
  expect(covers({ alert: 'proxy_clients_high', member: '' })).toBe(false);
});

test('the warning names the leak too', () => {
  expect(verdictWith(95, 'ok', 'ok').findings).toMatchObject([
    { alert: 'proxy_clients_high', summary: expect.stringContaining('mail-worker') as string },
  ]);
});

test.each([
  ['no router reports it', verdictWith(50, 'failing', 'ok'), 'endpoint_failing'],
  ['no other PgBouncer works', verdictWith(100, 'failing'), 'writes_failing'],
])("the probe's refusal still notifies if %s", (_, { findings }, alert) => {
  const finding = findings.find((each) => each.alert === alert);
  expect(finding?.summary).toContain('max_client_conn');
  expect(finding?.causes).toContain('proxy_full/');
  expect(finding?.hint).not.toContain('starts PgBouncer');
});
