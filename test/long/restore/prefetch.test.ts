// Replaying many segments from a pgBackRest repository. A lone server is enough for that.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { spoolIn } from '../../../src/features/copies/places.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { Target } from '../../../src/features/restore/request.ts';
import { argumentsOf, liveProcesses } from '../../../src/local/process/processes.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { archiveInto } from '../../support/lone-repository.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';

const ROWS = 12;

/** Takes a backup, and then archives one row and one restore point in each segment. */
async function archiveRows(server: LoneServer): Promise<readonly string[]> {
  const run = await archiveInto(server);
  await server.sql('create table marks (id int)');
  await run('backup');
  const segments: string[] = [];
  for (let row = 1; row <= ROWS; row += 1) {
    await server.sql(`insert into marks values (${row})`);
    await server.sql(`select pg_create_restore_point('row ${row}')`);
    segments.push(await server.sql('select pg_walfile_name(pg_switch_wal()) as value'));
  }
  await run('check');
  return segments;
}

function damage(server: LoneServer, segment: string | undefined): void {
  const stored = readdirSync(`${server.dir}/repository`, { recursive: true, encoding: 'utf8' });
  const path = `${server.dir}/repository/${stored.find((name) => name.includes(`/${segment}-`))}`;
  writeFileSync(path, readFileSync(path).fill(7, 0, 8));
}

test.skipIf(!HAS_PGBACKREST)(
  'WAL is prefetched, nothing of that stays, and damage still stops the restore',
  async () => {
    const server = await LoneServer.start();
    const segments = await archiveRows(server);
    const host = server.restoreHost();
    onTestFinished(async () => void (await endInspection(host)));
    let hasPrefetched = false;
    const watch = (): void => {
      hasPrefetched ||= existsSync(`${spoolIn(`${server.dataDir}.inspect`)}/archive/demo/in`);
    };
    const countAt = async (target: Target): Promise<number> => {
      const { port, socket_dir: socketDir, data_dir: dir } = await inspect(host, { target, inspect: true }, watch);
      expect(existsSync(spoolIn(dir))).toBe(false);
      const isFetching = (args: readonly string[]) => args.includes(`--spool-path=${spoolIn(dir)}`);
      expect(liveProcesses().filter(({ pid }) => isFetching(argumentsOf(pid)))).toEqual([]);
      const count = await valueAt({ host: socketDir, port }, 'select count(*) as value from marks');
      await endInspection(host);
      return Number(count);
    };

    expect(await countAt({ kind: 'latest', value: '' })).toBe(ROWS);
    expect(hasPrefetched).toBe(true);

    damage(server, segments[8]);
    expect(await countAt({ kind: 'name', value: 'row 3' })).toBe(3);
    await expect(countAt({ kind: 'latest', value: '' })).rejects.toMatchObject({ problem: { code: 'KN0232' } });
    expect(readdirSync(server.dir).filter((name) => name.includes('inspect'))).toEqual([]);
  },
);

test.skipIf(!HAS_PGBACKREST)('recovery goes on without recovery_prefetch if that reads a damaged segment', async () => {
  const server = await LoneServer.start();
  const segments = await archiveRows(server);
  damage(server, segments[3]);
  const warnings: string[] = [];
  const plain = server.restoreHost({ recovery_prefetch: 'on' });
  const log = { ...plain.context.log, log: (_: string, text: string) => void warnings.push(text) };
  const host = { ...plain, context: { ...plain.context, log } };
  onTestFinished(async () => void (await endInspection(host)));

  const copy = await inspect(host, { target: { kind: 'name', value: 'row 3' }, inspect: true }, () => undefined);

  expect(await valueAt({ host: copy.socket_dir, port: copy.port }, 'select count(*) as value from marks')).toBe('3');
  expect(warnings.join()).toContain('without recovery_prefetch');
});
