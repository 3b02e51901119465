// Files that an operator has left in the data directory. The agents run as PostgreSQL's account, because root may write any file.
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { userInfo } from 'node:os';
import { expect, test } from 'vitest';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';

async function pair() {
  const cluster = await ownCluster({
    members: ['a', 'b'],
    command:
      () =>
      (...args) => [...AS_POSTGRES, ...KORNAK.agent(...args)],
    dcs: { postgresql: { use_pg_rewind: true } },
  });
  const { leader } = await startPair(cluster);
  const named = async (pattern: RegExp) => new Set((await cluster.ctl('doctor', '--json')).stdout.match(pattern));
  const failOver = async () => {
    await leader.killNode();
    await cluster.primary(60_000, leader);
    leader.start();
  };
  return { cluster, leader, named, failOver };
}

test('unreadable files are named by doctor, and cost a former primary no clone if they are removed in time', async () => {
  const { cluster, leader, named, failOver } = await pair();
  const { dataDir } = leader;
  const file = `${dataDir}/pg_hba.conf.old`;
  const dir = `${dataDir}/pg_notes`;
  const { ino } = statSync(dataDir);
  writeFileSync(file, '', { mode: 0 });
  mkdirSync(dir, { mode: 0 });
  await expect.poll(() => named(/(?<=cannot read )[^,]+/g), { timeout: 60_000 }).toEqual(new Set([file, dir]));

  await failOver();
  await until('a rewind has failed', async () => /pg_notes.*event=job.failed/.test(await leader.log()), 60_000);
  rmdirSync(dir);
  await cluster.streaming(1, 90_000);
  expect(statSync(dataDir).ino).toBe(ino);
  expect(readdirSync(`${dataDir}.kornak`).filter((name) => name.endsWith('pg_hba.conf.old'))).toHaveLength(1);
});

test.runIf(userInfo().uid === 0)("root's directory is named by doctor, and its member rejoins as a clone", async () => {
  const { cluster, leader, named, failOver } = await pair();
  const { dataDir } = leader;
  mkdirSync(`${dataDir}/old`, { mode: 0o755 });
  writeFileSync(`${dataDir}/old/postgresql.conf`, '', { mode: 0o644 });
  await expect
    .poll(() => named(/(?<=cannot write to )[^,]+/g), { timeout: 30_000 })
    .toEqual(new Set([`${dataDir}/old`]));

  await failOver();
  await cluster.streaming(1, 90_000);
  const copies = (kind: string) =>
    readdirSync(dirname(dataDir))
      .map((name) => join(dirname(dataDir), name))
      .filter((path) => path.startsWith(`${dataDir}.${kind}-`));
  expect(copies('diverged').map((path) => existsSync(`${path}/global/pg_control`))).toEqual([true]);

  const discard = () => cluster.ctl('divergence', 'discard', '--force');
  const partly = await discard();
  const [leftover = ''] = copies('leftover');
  expect(partly).toMatchObject({ code: 1, stderr: expect.stringContaining(leftover) });
  expect(partly.stderr).toContain('KN5245');
  expect(readdirSync(leftover)).toEqual(['old']);
  rmSync(leftover, { recursive: true });
  expect(await discard()).toMatchObject({ code: 0 });
});
