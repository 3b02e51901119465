// Outages that leave few traces: a rare statement that fails, refusals without a name, and a login that acts as another role.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { until } from '../../support/kornak-cluster.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { openStage, type Stage } from './stage.ts';

const CALM_MS = 50_000;
const NOTIFY_MS = 180_000;

async function expectAlert({ name, fired }: Stage, alert: string, summary: RegExp): Promise<void> {
  await until(`${name} sends an alert`, () => fired()[0], NOTIFY_MS);
  expect.soft(fired(), name).toMatchObject([{ alert, summary: expect.stringMatching(summary) }]);
}

async function failRareStatement(): Promise<void> {
  const stage = await openStage({
    name: 'a rare statement',
    data: 'CREATE TABLE refunds (card text, paid bool, sum int)',
  });
  const { shop, session, repeat, cluster, fired } = stage;
  const every = (ms: number, sql: string): void => repeat(1, () => sleep(ms).then(() => shop.pool.query(sql)));
  every(5_000, `-- refund\nINSERT INTO refunds VALUES ('secret', true, -5)`);
  every(5_000, 'SELECT * FROM odrers');
  every(2_000, 'INSERT INTO customers VALUES (CASE WHEN random() < 0.3 THEN 1 ELSE 1e9 * random() END)');
  await sleep(CALM_MS);
  const admin = await session('migrate');
  await admin.query('REVOKE INSERT ON refunds FROM shop');
  await expectAlert(stage, 'always_failing', /permission denied for table refunds.*INSERT INTO refunds VALUES \(\?/);
  expect.soft(fired()[0]?.summary).not.toMatch(/secret|odrers|customers/);
  await admin.query('GRANT INSERT ON refunds TO shop');
  await until('check is OK again', async () => (await cluster.ctl('check')).stdout.startsWith('OK'), 60_000);
}

async function addStartupOption(): Promise<void> {
  const stage = await openStage({ name: 'a startup option' });
  await sleep(CALM_MS);
  await stage.shop.deploy({ statement_timeout: 5_000 });
  await expectAlert(stage, 'requests_failing', /PgBouncer on \S+ refused logins from 127.0.0.1: .*startup parameter/);
}

async function lockOutSecondOwner(): Promise<void> {
  const stage = await openStage({ name: 'a second owner' });
  await stage.member.sql(`CREATE USER shop_b PASSWORD 'second' IN ROLE shop`);
  await stage.member.sql('ALTER ROLE shop_b IN DATABASE shop SET role = shop');
  await stage.shop.deploy({ user: 'shop_b', password: 'second' });
  await sleep(CALM_MS);
  await stage.shop.deploy({ user: 'shop_b', password: 'stale' });
  await expectAlert(stage, 'requests_failing', /refused logins of user shop_b to database shop/);
}

test.skipIf(NEEDS_PROXIES[0])('each sends one alert with its cause', { timeout: 600_000 }, async () => {
  await Promise.all([failRareStatement(), addStartupOption(), lockOutSecondOwner()]);
});
