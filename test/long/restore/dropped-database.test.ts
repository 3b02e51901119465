// A target just before a DROP DATABASE can leave that database invalid, because recovery stops only at a commit.
import { expect, test } from 'vitest';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { run } from '../../../src/local/process/run.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { ctl, now, restore, withRepository } from '../../support/restores.ts';

const INVALID = 'Database "shop" is invalid';

test.skipIf(!HAS_PGBACKREST)('the restore asks, and names a target that works', { timeout: 240_000 }, async () => {
  const { leader } = await withRepository({ members: ['a'] });
  const answering = (input: string, ...args: string[]) => run(KORNAK.ctl(leader.file, 'restore', ...args), { input });
  const inShop = (sql: string) => ctl(leader, 'psql', '-d', 'shop', '-Atc', sql);
  await leader.sql('create database shop');
  await inShop('create table items as select 1 as id');
  const earlier = await now(leader);
  await inShop('insert into items values (2)');
  const target = ['--to-time', await now(leader)];
  await leader.sql('drop database shop with (force)');
  await leader.sql('create table later ()');
  const startTime = () => leader.sql('select pg_postmaster_start_time()::text');
  const before = await startTime();

  expect(await ctl(leader, 'restore', '--inspect', ...target)).toContain(INVALID);
  await ctl(leader, 'restore', '--end-inspection');

  const declined = await answering('y\nn\n', ...target);
  const unanswered = await answering('y\n', ...target);
  expect(declined).toMatchObject({ code: 1, stderr: expect.stringContaining(INVALID) });
  expect(unanswered.code).toBe(1);
  expect(await startTime()).toEqual(before);
  expect((await leader.api('/kornak/restore/status')).json).toMatchObject({ unfinished: null, undo: null });

  const advised = /"(--to-lsn \S+ --exclusive)"/.exec(declined.stderr)?.[1]?.split(' ') ?? [];
  const { timeline } = (await restore(leader, '--dry-run', ...target)).plan;
  const onOldTimeline = ['--timeline', String(timeline)];
  expect(await answering('y\n', ...advised)).toMatchObject({ code: 0, stdout: expect.not.stringContaining(INVALID) });
  expect(await inShop('select count(*) from items')).toBe('2\n');

  expect(await answering('y\ny\n', ...target, ...onOldTimeline)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(advised.join(' ')),
  });
  expect(await ctl(leader, 'backup', 'create')).toContain('finished');
  expect(await ctl(leader, 'backup', 'drill')).toContain(INVALID);
  expect((await restore(leader, ...target, ...onOldTimeline)).result.notes?.[0]).toContain(INVALID);
  expect(await answering('y\n', '--to-time', earlier, ...onOldTimeline)).toMatchObject({ code: 0 });
  expect(await inShop('select count(*) from items')).toBe('1\n');
});
