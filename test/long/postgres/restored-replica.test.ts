// Two members are restored by hand to the same point, and the archive gets nothing of the new timeline.
import { appendFileSync, existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { finishRestore } from '../../../src/postgres/access/conf/pending-restore.ts';
import { joinTimeline } from '../../../src/postgres/access/wal/join-timeline.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';

const SOON = { timeout: 20_000 };

test('the replica follows the leader without replaying what the restore left out', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const archive = bench.directory('archive');
  const archiving = { archive_mode: 'on', archive_command: `cp %p ${archive}/new && mv ${archive}/new ${archive}/%f` };
  const old = await bench.primary('old', { ...SETTINGS, parameters: { ...SETTINGS.parameters, ...archiving } });
  const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, restore_command: `cp ${archive}/%f %p` } };
  const a = await bench.member('a');
  const b = await bench.member('b');
  const stop = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;
  for (const member of [a, b]) {
    await member.done({ kind: 'clone', from: old.asTarget(undefined), settings });
    await member.done({ kind: 'startStandby', follow: undefined, settings });
    await member.done(stop);
  }
  await old.sql('create table orders (id int)', "select pg_create_restore_point('early')", 'drop table orders');
  const [last] = await old.sql('select pg_walfile_name(pg_switch_wal()) as file');
  await expect.poll(() => existsSync(`${archive}/${String(last?.['file'])}`), SOON).toBe(true);
  for (const member of [a, b]) {
    const { dataDir } = member.options;
    appendFileSync(`${dataDir}/postgresql.auto.conf`, "recovery_target_name = 'early'\n");
    await runChecked([...AS_POSTGRES, `${DEBIAN_BIN_DIR}/pg_ctl`, 'start', '-D', dataDir, '-l', `${dataDir}.log`]);
    await expect.poll(() => member.sql('select where pg_is_wal_replay_paused()'), SOON).toHaveLength(1);
  }
  await a.sql('select pg_promote()');
  await a.sql('insert into orders values (1)');
  await b.done(stop);

  const [fork = expect.unreachable('a has no history')] = await a.server.timelineHistory();
  await joinTimeline(b.options, 2, fork, 1n << 24n);
  await finishRestore(b.options);
  await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings });
  await expect.poll(() => b.sql('table orders'), SOON).toEqual([{ id: 1 }]);
});
