// Subscriptions that fail, on a publisher and a subscriber without agents. The tests build on each other.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readSubscriptions, SubscriptionWatch } from '../../../src/features/health/facts/failing-subscriptions.ts';
import { subscriptionErrors } from '../../../src/features/health/facts/subscription-errors.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { until } from '../../../src/local/wait.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';

const WITHIN_MS = 30_000;
/** The watch's clock runs this much faster. */
const SPEED = 10;

describeVersions([13, 15, 17, 19], 'a subscription on PostgreSQL %i', (version) => {
  const watch = new SubscriptionWatch();
  let bench: PostgresBench;
  let publisher: PostgresMember;
  let subscriber: PostgresMember;

  beforeAll(async () => {
    bench = new PostgresBench();
    const logs =
      version < 17 ? {} : { logging_collector: 'on', log_destination: version === 17 ? 'csvlog' : 'jsonlog' };
    const more = { wal_level: 'logical', logical_decoding_work_mem: '1MB', wal_retrieve_retry_interval: '200ms' };
    const pgHba = ['host all all 127.0.0.1/32 trust'];
    const settings = { ...SETTINGS, pgHba, parameters: { ...SETTINGS.parameters, ...more, ...logs } };
    const binDir = binDirOf(version) ?? '';
    publisher = await bench.member('a', { binDir });
    subscriber = await bench.member('b', { binDir });
    for (const server of [publisher, subscriber]) {
      await server.done({ kind: 'bootstrap', settings });
      await server.done({ kind: 'startPrimary', settings });
      await server.sql('create table orders (id int primary key, note text)');
    }
    await publisher.sql('create publication orders for table orders', `insert into orders values (0, '')`);
    await subscriber.sql(
      `create subscription orders connection 'host=127.0.0.1 port=${publisher.options.port} user=postgres dbname=postgres' publication orders`,
    );
    await until(
      'it has copied',
      async () => (await subscriber.sql(`select from pg_subscription_rel where srsubstate = 'r'`)).length === 1,
      WITHIN_MS,
    );
  });
  afterAll(() => bench.close());

  async function failing() {
    const sql = sqlOn(localPlace(subscriber.options), 'test');
    const readings = await sql({ timeoutMs: WITHIN_MS }, (query) => readSubscriptions(query, 10_000 * version));
    return watch.note(readings, SPEED * performance.now(), () => subscriptionErrors(subscriber.options, readings));
  }

  const failsWith = (error: string) =>
    until(error, async () => (await failing())?.find((each) => each.error?.includes(error)), WITHIN_MS);
  const works = () => until('it works', async () => (await failing())?.length === 0, WITHIN_MS);

  it('is reported with its conflict until that is removed', async () => {
    await works();
    await subscriber.sql(`insert into orders values (1, 'secret')`);
    await publisher.sql(`insert into orders values (1, 'secret')`);
    const found = await failsWith(version < 18 ? 'duplicate key' : 'conflict');
    expect(found).toMatchObject({ name: 'orders', database: 'postgres', is_disabled: false });
    expect(found.error).not.toContain('secret');
    await subscriber.sql('delete from orders where id = 1');
    await works();
  });

  if (version >= 15)
    it('is reported when a streamed transaction exceeds temp_file_limit, and when that disables it', async () => {
      await subscriber.sql(`alter system set temp_file_limit = '100kB'`, 'select pg_reload_conf()');
      await subscriber.sql('alter subscription orders set (streaming = on)');
      await until(
        'it streams',
        async () =>
          (
            await publisher.sql(
              `select from pg_stat_activity where backend_type = 'walsender' and query ~ 'streaming ''on'`,
            )
          ).length === 1,
        WITHIN_MS,
      );
      await publisher.sql(`insert into orders select n, repeat('x', 1000) from generate_series(2, 2000) n`);
      await failsWith('temp_file_limit');
      await subscriber.sql('alter subscription orders set (disable_on_error = on)');
      await until('it is disabled', async () => (await failing())?.[0]?.is_disabled, WITHIN_MS);
      await subscriber.sql('alter system reset temp_file_limit', 'select pg_reload_conf()');
      await subscriber.sql(
        'alter subscription orders set (disable_on_error = off)',
        'alter subscription orders enable',
      );
      await works();
    });

  it('is reported when it cannot connect', async () => {
    await publisher.close();
    expect(await failsWith('could not connect to the publisher')).toMatchObject({ name: 'orders' });
  });
});
