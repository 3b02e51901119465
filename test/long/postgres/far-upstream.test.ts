import { afterAll, expect, test } from 'vitest';
import { TcpProxy } from '../../../lab/network/tcp-proxy.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const ONE_WAY_MS = 100;
const bench = new PostgresBench();
afterAll(() => bench.close());

test('a receiver that a distant upstream keeps refusing is not reported as streaming', async ({ onTestFinished }) => {
  const a = await bench.primary('a');
  await a.sql('ALTER SYSTEM SET wal_keep_size = 0', 'SELECT pg_reload_conf()');
  const b = await bench.standby('b', a);
  await b.done({ kind: 'cutOff', settings: SETTINGS });
  await eventually('the slot is dropped', async () => (await a.server.dropSlot('b', 3_000)).kind === 'done');
  for (let segment = 0; segment < 4; segment += 1)
    await a.sql(`CREATE TABLE t${segment} ()`, 'SELECT pg_switch_wal()', 'CHECKPOINT');
  const far = await TcpProxy.to(a.options.port, { delayMs: ONE_WAY_MS });
  onTestFinished(() => far.close());
  const follow = { ...a.asTarget(undefined), upstream: { host: '127.0.0.1', port: far.port } };
  await b.observe();
  await b.done({ kind: 'follow', follow, settings: SETTINGS });
  await eventually('it is refused', async () => (await b.observe()).trouble?.kind === 'walRemoved');

  const asks = async (): Promise<boolean> =>
    (await b.sql("SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'")).length > 0;
  await eventually('that receiver is gone', async () => !(await asks()));
  await eventually('the server reports the next one as streaming', asks);
  const seen = await b.observe();
  expect(seen.sql).not.toMatchObject({ value: { receiver: { status: 'streaming' } } });
  expect(seen.trouble?.kind).toBe('walRemoved');
});
