// A former primary rejoins while the new one's commits wait for it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from 'pg';
import { archivingCommands, BACKUP_SCRIPTS, stopUploadsCommand } from '../../../src/config/features/backup-commands.ts';
import { wrapperScript } from '../../../src/features/backup/member/scripts.ts';
import { readyFiles } from '../../../src/postgres/jobs/archiving/archive-ready.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, max_connections: 12 } };
const AWAITED = { isAwaited: true } as const;

/** Starts ordinary sessions that commit, until the server refuses one. */
async function fillWithCommits({ options: { port } }: PostgresMember): Promise<readonly Promise<unknown>[]> {
  const commits: Promise<unknown>[] = [];
  for (;;) {
    const client = new Client({ host: '127.0.0.1', port, user: 'shop', password: 'shop', database: 'postgres' });
    client.on('error', () => {});
    const refusal = await client.connect().then(
      () => undefined,
      (error: unknown) => error,
    );
    if (refusal !== undefined) {
      expect(refusal).toMatchObject({ code: '53300' });
      return commits;
    }
    commits.push(client.query('INSERT INTO visits VALUES (1)').catch((error: unknown) => error));
  }
}

test('it is rewound although the archive hangs, and waiting commits have all ordinary connections', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const dir = bench.directory('backup');
  const program = join(dir, 'hanging');
  writeFileSync(program, '#!/bin/sh\nexec sleep 600\n', { mode: 0o755 });
  const wrapper = wrapperScript({ dir, program, stanza: 'shop' }, { keepWalBytes: 0, queueMaxBytes: 0 });
  writeFileSync(join(dir, BACKUP_SCRIPTS.pgbackrest), wrapper);
  const backups = { archiving: () => archivingCommands(dir), stopUploadsCommand: stopUploadsCommand(dir) };
  const a = await bench.member('a', backups);
  await a.done({ kind: 'bootstrap', settings });
  await a.done({ kind: 'startPrimary', settings });
  await a.sql("CREATE ROLE shop LOGIN PASSWORD 'shop'", 'CREATE TABLE visits (n int)', 'GRANT ALL ON visits TO shop');
  const b = await bench.standby('b', a, settings);
  await b.done({ kind: 'cutOff', settings });
  await a.sql('INSERT INTO visits VALUES (666)', 'SELECT pg_switch_wal()');
  await a.server.kill(5_000);
  expect(readdirSync(join(a.options.dataDir, 'pg_wal/archive_status')).join()).toContain('.ready');
  // It has the arguments of pgBackRest's background process.
  const words = ['-c', 'read -r line', `--config=${dir}/pgbackrest.conf`, 'archive-push:async'];
  const upload = spawn('sh', words, { ...bench.account });
  onTestFinished(() => void upload.kill());
  const uploadEnd = once(upload, 'exit');

  await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: { ...settings, syncNames: 'a' } });
  await b.done({ kind: 'checkpoint' });
  const commits = await fillWithCommits(b);
  const waiting = async () => (await b.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).length;
  await eventually('all of them wait', async () => (await waiting()) === commits.length);

  const from = b.asTarget(undefined);
  await a.done({ kind: 'recoverCrash', ...AWAITED });
  expect(await uploadEnd).toEqual([null, 'SIGKILL']);
  const recording = { from, cause: 'rewind', reason: 'a test', hold: false, mayBeAcknowledged: false } as const;
  const { recorded } = await a.done({ kind: 'recordDivergence', ...recording, ...AWAITED });
  await a.done({ kind: 'rewind', from, settings, record: recorded?.id ?? '', ...AWAITED });
  await a.done({ kind: 'startStandby', follow: from, settings, ...AWAITED });
  expect(await Promise.all(commits)).toMatchObject(commits.map(() => ({ rowCount: 1 })));
  expect(await b.sql('SELECT DISTINCT n FROM visits')).toEqual([{ n: 1 }]);
});

test('an archive that is slow but works gets all WAL before the rewind, although commits wait', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const dir = bench.directory('archive');
  const archive_command = `test -e ${dir}/open && sleep 1 && cp %p ${dir}/%f`;
  const a = await bench.member('a', { archiving: () => ({ archive_command }) });
  await a.done({ kind: 'bootstrap', settings });
  await a.done({ kind: 'startPrimary', settings });
  for (let count = 0; count < 4; count += 1) await a.sql('SELECT txid_current(), pg_switch_wal()', 'CHECKPOINT');
  await a.server.kill(5_000);
  const ready = await readyFiles(a.options.dataDir);
  expect(ready.length).toBeGreaterThan(3);

  writeFileSync(join(dir, 'open'), '');
  await a.done({ kind: 'recoverCrash', ...AWAITED });
  expect(readdirSync(dir)).toEqual(expect.arrayContaining([...ready]));
});
