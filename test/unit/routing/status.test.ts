import { expect, test } from 'vitest';
import { showRouting } from '../../../src/features/routing/cli/routing.ts';
import { proxyId } from '../../../src/features/routing/records.ts';

async function statusWith(report: object) {
  const proxy = { version: 1, kind: 'pgbouncer', router: 'a', address: 'a:6432', clientLimit: 20, ...report };
  const id = proxyId({ kind: 'pgbouncer', router: 'a', address: 'a:6432' });
  const keys = [
    { key: `online/${id}`, value: '{"version":1}', modRevision: 1 },
    { key: `proxies/${id}`, value: JSON.stringify(proxy), modRevision: 2 },
  ];
  const view = { members: [], config: { raw: {} } };
  const printed: string[] = [];
  const session = {
    dcs: { read: () => Promise.resolve({ view, featureKeys: () => keys }) },
    terminal: { out: (text: string) => printed.push(text) },
  };
  return { code: await showRouting('shop', false, session as never), text: printed.join('\n') };
}

test('routing status shows a full proxy, and exits with 0 as in Kornak 0.10', async () => {
  const { code, text } = await statusWith({ clientsUsedPercent: 100 });
  expect(text).toMatch(/\| full +\|.*has reached max_client_conn \(20\)/s);
  expect(code).toBe(0);
});

test('routing status exits with 1 if a proxy is failing', async () => {
  expect((await statusWith({ problem: { code: 'KN0450', message: 'no answer' } })).code).toBe(1);
});
