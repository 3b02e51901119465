// Real pgBackRest against a bucket with two million made-up segments, and against the retention's predictions.
import { describe, expect, onTestFinished, test } from 'vitest';
import { StandInBucket } from '../../../lab/backup/stand-in-bucket.ts';
import { selfSigned } from '../../../src/features/backup/operations/certificate.ts';
import { afterBackup, expiringNow, expiryRuns } from '../../../src/features/backup/operations/retention.ts';
import { deadlineFor } from '../../../src/features/copies/instance.ts';
import { readCatalog } from '../../../src/features/repository/archive-scanner.ts';
import { coverageOf } from '../../../src/features/repository/coverage.ts';
import { readInfo } from '../../../src/features/repository/pgbackrest/catalog.ts';
import { writeRepository } from '../../../src/features/repository/pgbackrest/repository.ts';
import { runPgBackRest } from '../../../src/features/repository/pgbackrest/run.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { planRestore } from '../../../src/features/restore/plan/plan.ts';
import { HAS_NEWEST_PGBACKREST, HAS_PGBACKREST, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { archiveInto } from '../../support/lone-repository.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';

const LATEST = { target: { kind: 'latest', value: '' }, inspect: true } as const;

async function onBucket(retention: object = {}) {
  const server = await LoneServer.start();
  const bucket = await StandInBucket.start(server.dir, await selfSigned('localhost', 'localhost'), NEWEST_PGBACKREST);
  onTestFinished(() => bucket.stop());
  const run = await archiveInto(server, bucket.program);
  const plain = server.restoreHost({}, await server.sql('select system_identifier as value from pg_control_system()'));
  const backup = { program: bucket.program, repository: { path: server.repository }, retention };
  const sources = () => ({ local: { kornak: { backup } }, shared: {} });
  const host = { ...plain, context: { ...plain.context, sources } };
  const deadline = deadlineFor(host, 300_000);
  const settings = settingsFor(sources());
  const input = { settings, stanza: 'demo', dir: `${host.context.dir}/reader` };
  const repository = await writeRepository(input, host.member.runAs, deadline);
  return { server, bucket, run, host, deadline, settings, repository };
}

describe.skipIf(!HAS_PGBACKREST || !HAS_NEWEST_PGBACKREST)('with pgBackRest installed', () => {
  test('a restore lists only its own WAL, and a slow bucket is neither fatal nor called inaccessible', async () => {
    const { server, bucket, run, host, deadline, repository } = await onBucket();
    await run('backup');
    await server.pgCtl('stop');
    await server.run('pg_resetwal', '-l', bucket.pretend(2_000_000, { perDirectory: 4_096 }), server.dataDir);
    await server.pgCtl('start');
    await run('backup', '--type=diff');
    await server.sql('create table orders as select 1 as value');
    await run('check');

    onTestFinished(async () => void (await endInspection(host)));
    const copy = await inspect(host, LATEST, () => undefined);
    expect(await valueAt({ host: copy.socket_dir, port: copy.port }, 'table orders')).toBe('1');
    expect(bucket.requests.filter((command) => command === 'repo-ls').length).toBeLessThan(20);

    const { backups, archiveEnds } = await readInfo(repository, deadline);
    const plan = await planRestore(host, { ...LATEST, backup: backups[0]?.label ?? '' });
    expect(plan.wal.gap).toBeNull();
    expect(plan.wal.last.slice(0, 16)).toBe(archiveEnds?.[1]?.slice(0, 16));
    expect(plan.notes.join()).toContain('check for gaps in the WAL stopped');

    bucket.pretend(0);
    bucket.delayMs = () => 3_500;
    await expect(readInfo(repository, deadlineFor(host, 1_000))).rejects.toMatchObject({ problem: { code: 'KN0136' } });
    expect((await readInfo(repository, deadline)).backups).toHaveLength(2);
  });

  test('pgBackRest expires the backups that were announced', async () => {
    const { run, deadline, settings, repository } = await onBucket({ full: 1, diff: 1 });
    const facts = async () => {
      const { backups } = coverageOf(await readCatalog(repository, deadline));
      return { settings, backups, earlier: [], isUpgrading: false, restored: undefined, nowMs: Date.now() };
    };
    for (const type of ['full', 'diff', 'incr']) await run('backup', `--type=${type}`);
    for (const type of ['diff', 'full'] as const) {
      const before = await facts();
      await run('backup', `--type=${type}`);
      for (const { args } of expiryRuns(await facts(), undefined))
        await runPgBackRest(repository, { command: 'expire', args, deadline });
      const left = new Set((await facts()).backups.map(({ label }) => label));
      const gone = before.backups.map(({ label }) => label).filter((label) => !left.has(label));
      expect(gone).toHaveLength(2);
      expect(expiringNow(afterBackup(before, type))).toEqual(gone);
    }
  });
});
