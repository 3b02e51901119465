// The filling of a WAL segment, with a standby behind a slow link.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { TcpProxy } from '../../../lab/network/tcp-proxy.ts';
import { fillSegment } from '../../../src/features/cache/fill-segment.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { localPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const MB = 2 ** 20;
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, archive_mode: 'on', archive_command: 'true' } };

/** The link delays each chunk of up to 64 kB by `delayMs`. */
async function startPair(delayMs: number) {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const primary = await bench.primary('a', settings);
  await primary.sql('create database kornak_probe');
  const link = await TcpProxy.to(primary.options.port, { delayMs });
  onTestFinished(() => link.close());
  const standby = await bench.member('b');
  const from = primary.asTarget('b');
  await primary.server.createSlot('b', 5_000);
  // The copy ends with a switch to a new segment.
  await standby.done({ kind: 'clone', from, settings });
  await standby.done({
    kind: 'startStandby',
    follow: { ...from, upstream: { host: '127.0.0.1', port: link.port } },
    settings,
  });
  await primary.sql('create table marker ()');
  const valueOf = async (select: string) =>
    Number((await primary.sql(`select (${select}) as value`))[0]?.['value'] ?? Number.NaN);
  const lag = () => valueOf('select pg_current_wal_flush_lsn() - flush_lsn from pg_stat_replication');
  await eventually('b has caught up', async () => (await lag()) === 0);
  return {
    link,
    lag,
    offset: () => valueOf('select file_offset from pg_walfile_name_offset(pg_current_wal_lsn())'),
    fill: (members = ['a', 'b']) =>
      fillSegment({ sql: sqlOn(localPlace(primary.options), 'test') }, members, new AbortController().signal),
  };
}

test.each([0, 20])(
  'with a delay of %i ms, the segment is filled and the standby stays close',
  async (delayMs) => {
    const { fill, lag, offset } = await startPair(delayMs);
    const filled = fill().then(() => true);
    const lags = [];
    while (!(await Promise.race([filled, sleep(100, false)]))) lags.push(await lag());
    expect(await lag()).toBeLessThan(8_192);
    expect(Math.max(...lags)).toBeLessThan(MB / 2);
    expect(await offset()).toBeGreaterThan(14 * MB);
  },
  180_000,
);

test('a silent member ends the filling, but another silent receiver does not', async () => {
  const { fill, link, lag, offset } = await startPair(0);
  link.silence();
  await expect(fill()).rejects.toThrow('b has confirmed no WAL');
  expect(await lag()).toBeLessThan(MB / 2);
  await fill(['a']);
  expect(await offset()).toBeGreaterThan(14 * MB);
});

test('a standby that disconnects ends the filling', async () => {
  const { fill, link, offset } = await startPair(20);
  const outcome = fill().catch(String);
  await eventually('the filling has begun', async () => (await offset()) > MB);
  await link.refuse();
  expect(await outcome).toMatch(/disconnected|confirmed no WAL/);
  expect(await offset()).toBeLessThan(14 * MB);
});
