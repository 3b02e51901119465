import { mkdirSync, readdirSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';

test('unreadable files are named by doctor, and cost a former primary no clone', async () => {
  const cluster = await ownCluster({
    members: ['a', 'b'],
    command:
      () =>
      (...args) => [...AS_POSTGRES, ...KORNAK.agent(...args)],
    dcs: { postgresql: { use_pg_rewind: true } },
  });
  const { leader } = await startPair(cluster);
  const { dataDir } = leader;
  const [file, dir, { ino }] = [`${dataDir}/pg_hba.conf.old`, `${dataDir}/pg_notes`, statSync(dataDir)];
  writeFileSync(file, '', { mode: 0 });
  mkdirSync(dir, { mode: 0 });
  const named = async () => new Set((await cluster.ctl('doctor', '--json')).stdout.match(/(?<=cannot read )[^,]+/g));
  await expect.poll(named, { timeout: 60_000 }).toEqual(new Set([file, dir]));

  await leader.killNode();
  await cluster.primary(60_000, leader);
  leader.start();
  await until(
    'three rewinds have failed',
    async () => ((await leader.log()).match(/pg_notes.*event=job.failed/g)?.length ?? 0) >= 3,
    60_000,
  );
  rmdirSync(dir);
  await cluster.streaming(1, 90_000);
  expect(statSync(dataDir).ino).toBe(ino);
  expect(readdirSync(`${dataDir}.kornak`).filter((name) => name.endsWith('pg_hba.conf.old'))).toHaveLength(1);
});
