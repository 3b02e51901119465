import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { prepareCluster, type TestCluster, until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

const SETTING = 'remove_data_directory_on_diverged_timelines';

let cluster: TestCluster;
beforeAll(async () => {
  const postgresql = { use_pg_rewind: false, [SETTING]: false };
  cluster = await prepareCluster({ members: ['a', 'b'], dcs: { loop_wait: 2, synchronous_mode: false, postgresql } });
  for (const member of cluster.members) await member.edit({ postgresql: { use_pg_rewind: null } });
  cluster.startAll();
});
afterAll(() => cluster.stop());

test(`${SETTING}: false keeps a diverged data directory, and true removes it after saving its WAL`, async () => {
  const old = await cluster.streaming();
  const next = cluster.member(old.name === 'a' ? 'b' : 'a');
  const marker = join(old.dataDir, 'marker');
  writeFileSync(marker, '');
  next.signal('SIGTERM');
  await next.exited();
  await old.sql('create table diverged as select 1 as n');
  old.signal('SIGTERM');
  await old.exited();
  next.start();
  await until('the replica runs', async () => (await next.api('/health')).status === 200);
  await next.api('/failover', { method: 'POST', body: { candidate: next.name } });
  expect(await cluster.primary(60_000)).toBe(next);

  old.start();
  await until('it waits for an operator', async () =>
    (await old.api('/kornak/explain')).text.includes(`${SETTING} is false`),
  );
  expect(existsSync(marker)).toBe(true);

  await patchConfig(next, { postgresql: { [SETTING]: true } });
  await cluster.streaming();
  expect(existsSync(marker)).toBe(false);
  expect(readdirSync(old.dir).filter((name) => name.startsWith('data.diverged'))).toEqual([]);
  const saved = readdirSync(join(`${old.dataDir}.kornak`, 'divergence'), { recursive: true, encoding: 'utf8' });
  expect(saved.filter((name) => /[0-9A-F]{24}$/.test(name))).not.toEqual([]);
});
