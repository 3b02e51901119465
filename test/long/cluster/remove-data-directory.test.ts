import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

const SETTING = 'remove_data_directory_on_diverged_timelines';

test(`${SETTING}: false keeps a diverged data directory, and true removes it after saving its WAL`, async () => {
  const postgresql = { use_pg_rewind: false, [SETTING]: false };
  const dcs = { loop_wait: 2, synchronous_mode: false, failsafe_mode: false, postgresql };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  for (const member of cluster.members) await member.edit({ postgresql: { use_pg_rewind: null } });
  const { leader: old, replica: next } = await startPair(cluster);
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
