import { expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import {
  backupJson,
  backupsReady,
  backupStatus,
  breakArchiving,
  gatedPgBackRest,
  HAS_PGBACKREST,
  useSmallSegments,
  writeSegments,
} from '../../support/backups.ts';
import { LONG_LEASE, ownCluster } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { scratchDirectory } from '../../support/restores.ts';

const hasSegment = async (member: TestMember, name: string): Promise<boolean> =>
  (await member.sql('select from pg_ls_waldir() where name = $1', [name])).length > 0;

test.skipIf(!HAS_PGBACKREST).each([
  ['its REST API', {}],
  ['etcd, under restapi.allowlist', { allowlist: ['127.0.0.9'] }],
])('a replica keeps the WAL that the new primary lacks until it has supplied it through %s', async (_, restapi) => {
  const postgresql = { use_slots: false, parameters: { wal_keep_size: '16MB' } };
  const cluster = await ownCluster({ dcs: { kornak: LONG_LEASE, postgresql } });
  const a = cluster.member('a');
  const b = cluster.member('b');
  const c = cluster.member('c');
  const gate = gatedPgBackRest(scratchDirectory(), 'archive-push', 'fails');
  gate.close();
  await useSmallSegments(cluster);
  await bootstrapWithBackups(cluster, { prefer_replica: false });
  await b.edit({ kornak: { backup: { keep_unarchived_wal: 0 } } });
  await c.edit({ restapi, tags: { nofailover: true }, kornak: { backup: { program: gate.program } } });
  a.start();
  await cluster.primary();
  for (const replica of [b, c]) replica.start();
  await cluster.healthy();
  await backupsReady(a);
  const { label = '' } = await backupJson(a, 'create');
  await breakArchiving(a);
  const [first = ''] = await writeSegments(a, 20);
  await until('the next primary has removed the first segment', async () => {
    for (const member of [a, b]) await member.sql('checkpoint');
    return !(await hasSegment(b, first));
  });

  await a.shutDown();
  await cluster.primary(60_000, a);

  const archive = await until(
    'the new primary has announced its archive',
    async () => {
      const stored = JSON.parse((await cluster.storeValue('kornak/features/backup/archive')) ?? '{}') as {
        timeline?: number;
        archived_lsn?: string;
      };
      return stored.timeline === 2 && stored;
    },
    60_000,
  );
  const [kept] = await b.sql('select right(pg_walfile_name($1::pg_lsn + 1), 16) <= right($2, 16) as value', [
    archive.archived_lsn,
    first,
  ]);
  expect(kept).toEqual({ value: true });
  expect((await backupStatus(b)).problems.map(({ code }) => code)).toContain('KN0132');
  for (const member of [b, c]) await member.sql('checkpoint');
  gate.open();
  await until('the gap is filled', async () => (await backupStatus(b)).listing?.gaps.length === 0);
  expect(await backupJson(b, 'drill', '--label', label)).toMatchObject({ ok: true });
});
