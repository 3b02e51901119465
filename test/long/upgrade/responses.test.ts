// What real members answer on the feature routes. The responses are saved in build/results, as a release's fixture.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { STATS_VIEWS } from '../../../src/features/monitor/choices.ts';
import { FEATURES } from '../../../src/features/registry.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import { LONG_LEASE, startPair } from '../../support/cluster-fixtures.ts';
import { dashboardCluster } from '../../support/dashboard-cluster.ts';
import { mismatchesOf, type RecordedResponse } from '../../support/feature-responses.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { shopCluster } from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';

const target = { kind: 'latest' };
const CHANGES: readonly (readonly [path: string, body?: object])[] = [
  ['monitor/statements'],
  ['backup/backups'],
  ['backup/verify'],
  ['backup/expire'],
  ['backup/drill'],
  ['dump/dumps'],
  ['restore/archive-wal'],
  ['restore/plan', { target }],
  ['restore/start', { target, inspect: true }],
  ['alerts/test'],
  ['alerts/silences', { alert: 'member_down', seconds: 600 }],
  ['admin/access', { change: { kind: 'create-database', name: 'more' } }],
];

async function readablePaths(): Promise<readonly string[]> {
  const features = await Promise.all(Object.values(FEATURES).map((load) => load()));
  return [
    ...features.flatMap(({ name, routes }) =>
      routes.filter(({ method, path }) => method === 'GET' && !path.includes(':')).map(({ path }) => name + path),
    ),
    ...STATS_VIEWS.map((view) => `monitor/stats/${view}`),
    'restore/versions/15',
    'backup/tasks',
  ].map((path) => `${path}?limit=3&lines=2&names=shared_buffers,max_connections`);
}

/** Leaves out the routes that the version lacks or refuses. */
async function read(member: TestMember): Promise<readonly RecordedResponse[]> {
  const responses: RecordedResponse[] = [];
  for (const path of await readablePaths()) {
    const { status, text, json } = await member.api(`/kornak/${path}`);
    if (status === 200 && json['patroni'] === undefined)
      responses.push(['GET', path.replace(/\?.*/, ''), JSON.parse(text)]);
  }
  return responses;
}

async function change(member: TestMember, path: string, body: object = {}): Promise<RecordedResponse> {
  const { status, text, json } = await member.api(`/kornak/${path}`, { method: 'POST', body });
  expect.soft(status, `${path}: ${text}`).toBeLessThan(300);
  if (status !== 202) return ['POST', path, json];
  const finished = async () => {
    const task = (await member.api(`/kornak/${path.split('/')[0]}/tasks/${String(json['id'])}`)).json;
    return task['state'] === 'running' ? undefined : task;
  };
  return ['POST', path, await until(`${path} ends`, finished, 90_000)];
}

test.skipIf(!HAS_PGBACKREST)('the responses match the schemas', { timeout: 300_000 }, async () => {
  const alerts = { enabled: true, disk_used_percent: 1 };
  const parameters = { shared_preload_libraries: 'pg_stat_statements' };
  const cluster = await shopCluster({
    ...(await dashboardCluster({ alerts, dump: { path: scratchDirectory() } })),
    members: ['pg1', 'pg2'],
    dcs: { synchronous_mode: true, kornak: LONG_LEASE, postgresql: { use_pg_rewind: true, parameters } },
  });
  const { leader, replica } = await startPair(cluster);
  await leader.sql('create table notes as select 1 as id');
  await backupsReady(leader);
  for (const client of [leader.client(300_000), leader.client(300_000)]) {
    client.on('error', () => undefined);
    onTestFinished(() => client.end());
    await client.connect();
    // The second one waits until the restore ends it.
    client.query('begin; update notes set id = 2').catch(() => undefined);
  }
  const responses = [...(await read(replica))];
  for (const [path, body] of CHANGES) responses.push(await change(leader, path, body));
  responses.push(...(await read(leader)));
  await leader.api('/kornak/restore/inspection', { method: 'DELETE' });
  responses.push(await change(leader, 'restore/start', { target }));
  responses.push(['GET', 'restore/status', (await leader.api('/kornak/restore/status')).json]);

  await mkdir(join(PACKAGE_ROOT, 'build/results'), { recursive: true });
  const lines = new Set(responses.map((response) => JSON.stringify(response)));
  await writeFile(join(PACKAGE_ROOT, 'build/results/responses.jsonl'), `${[...lines].join('\n')}\n`);
  expect(responses.length).toBeGreaterThan(60);
  expect(await mismatchesOf(responses)).toEqual([]);
});
