// Eight outages from public postmortems, rebuilt for the small shop. Stripe and GitHub used other databases.
// A model chose them, and wrote down what counts as naming each cause, before it wrote the rules that explain an alert.
import { migration, type Outage } from './outage.ts';
import { MANY_CHARGES } from './small-shop.ts';

export const WITH_IDLE_CPU: readonly Outage[] = [
  {
    name: 'a migration queues behind a long read',
    source: 'https://gocardless.com/blog/zero-downtime-postgres-migrations-the-hard-parts/',
    named: [/lock/, /analytics/],
    async plant({ session, repeat }) {
      const reader = await session('analytics');
      const migrator = await session('migrate');
      await reader.query('BEGIN; SELECT count(*) FROM products');
      repeat(1, () => reader.query('SELECT pg_sleep(600) FROM products'));
      repeat(1, () => migrator.query('ALTER TABLE products ADD note text'));
    },
  },
  {
    name: 'tests truncate the production database',
    source: 'https://www.traviscistatus.com/incidents/z2b3lz2kwcfp',
    named: [/constraint/, /orders/],
    plant: migration('TRUNCATE customers CASCADE'),
  },
  {
    name: 'other programs use up max_connections',
    source: 'https://www.akingundogdu.com/blogs/connection-pool-exhaustion-at-3-am',
    named: [/connection/, /sidekiq/],
    isDirect: true,
    pool: { maxUses: 20 },
    plant: async ({ session, repeat }) => repeat(2, () => session('sidekiq')),
  },
  {
    name: "nightly reports take the application's pool",
    source: 'https://anshulbisen.pages.dev/blog/database-connection-pool-exhaustion-lessons',
    named: [/query/, /revenue/],
    // The sleep stands for their work, and leaves the CPU idle.
    plant: async ({ shop, repeat }) =>
      repeat(12, () => shop.pool.query('SELECT count(*) AS revenue, pg_sleep(300) FROM orders')),
  },
];

export const WITH_BUSY_CPU: readonly Outage[] = [
  {
    name: 'an index in use is dropped',
    source: 'https://www.outagereports.net/outage-postmortem-2015-10-08-utc-stripe/',
    named: [/slower/, /charges/],
    data: MANY_CHARGES,
    plant: migration('DROP INDEX charges_token'),
  },
  {
    name: 'a stuck migration keeps its row locks',
    source: 'https://status.proto.cx/incidents/z8095cwqq8yk',
    named: [/lock/, /migrate/],
    plant: migration('BEGIN; UPDATE products SET price = 2 WHERE id <= 10'),
  },
  {
    name: 'a foreign key is narrower than its primary key',
    source: 'https://github.blog/2021-06-02-github-availability-report-may-2021/',
    named: [/integer/, /limit|out of range/],
    plant: migration(`SELECT setval('orders_id_seq', 2147483647)`),
  },
  {
    name: 'a new caller retries an expensive request',
    source: 'https://github.blog/news-insights/company-news/addressing-githubs-recent-availability-issues/',
    named: [/query/, /permissions/],
    plant: async ({ shop, repeat }) =>
      repeat(30, () => shop.pool.query('SELECT count(*) AS permissions FROM customers a, customers b, products')),
  },
];
