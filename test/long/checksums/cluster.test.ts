// Checksum passes on a cluster with load. The tests share it, and build on each other.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { fill, keepLoaded } from '../../../lab/writer/pgbench.ts';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { isDamaged } from '../../../src/core/model/fitness.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import type { ChecksumRecord } from '../../../src/features/checksums/record.ts';
import { directoryId } from '../../../src/postgres/observe/health/checksum-failures.ts';
import { expectResolved, nextFiring, quickAlerts } from '../../support/alert-cluster.ts';
import { shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { Doctor } from '../../support/doctor.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { overwrite, PAGE_BYTES } from '../../support/overwrite.ts';
import { startHttpReceiver } from '../../support/receivers.ts';

const WITHIN_MS = 90_000;
const http = await startHttpReceiver();
afterAll(() => http.close());
let cluster: TestCluster;
let primary: TestMember;

shareCluster(
  {
    inMemory: false,
    dcs: { kornak: { leader_ttl: 20, checksums: { interval: 10, max_rate: '1GB' } } },
    // With so few buffers, pages are written all the time.
    parameters: { shared_buffers: '1MB' },
    more: () => ({ kornak: { alerts: quickAlerts(http, { collect_interval: 2 }) } }),
  },
  async (started) => {
    cluster = started;
    await startMembers(cluster);
    primary = await cluster.healthy();
  },
);

async function records(): Promise<readonly ChecksumRecord[]> {
  return (await primary.api('/kornak/checksums/status')).json['members'] as ChecksumRecord[];
}

async function isPublished(): Promise<boolean> {
  return isDamaged(decodeMember((await cluster.storeValue(`members/${primary.name}`)) ?? '').value);
}

test('every member completes a pass under load, and finds no damage', async () => {
  await primary.sql('create table cold with (autovacuum_enabled = off) as select generate_series(1, 10000)');
  await fill(cluster, 1);
  const load = new AbortController();
  onTestFinished(() => load.abort());
  void keepLoaded(cluster, load.signal, ['--client=2', '--rate=100']);
  const verified = async (): Promise<number> => {
    for (const member of cluster.members) await member.sql('checkpoint');
    return (await records()).filter((each) => each.verified_ms !== undefined).length;
  };
  await expect.poll(verified, { timeout: WITHIN_MS, interval: 3_000 }).toBe(3);
  expect((await records()).flatMap(({ damaged }) => damaged)).toEqual([]);
  expect(http.notifications().map(({ alert }) => alert)).not.toContain('checksum_failure');
});

test('a cold page on the primary is reported with the good copies, and the advice repairs it', async () => {
  const [good = primary, other = primary] = cluster.others(primary);
  const file = String((await primary.sql("select pg_relation_filepath('cold') as file"))[0]?.['file']);
  overwrite(join(primary.dataDir, file), PAGE_BYTES + 5_000);
  const alert = await nextFiring(http, 'checksum_failure', primary);
  expect(alert.summary).toContain(file);
  await primary.api('/config', { method: 'PATCH', body: { kornak: { checksums: { interval: 3_600 } } } });
  const { fix } = await new Doctor(good.file).finds('checksum-failure', new RegExp(`good copy is on.*${good.name}`));
  expect(fix).toContain('Switch over');

  await expect.poll(isPublished, { timeout: WITHIN_MS, interval: 1_000 }).toBe(true);
  const copied = await directoryId(other.dataDir);
  await other.api('/reinitialize', { method: 'POST', body: { force: true } });
  const isCloned = async () =>
    (await directoryId(other.dataDir).catch(() => copied)) !== copied && (await other.api('/replica')).status === 200;
  await until('a clone of the good replica runs', isCloned, WITHIN_MS);

  await other.api('/reinitialize', { method: 'POST', body: { force: true, from_leader: true } });
  const isRefused = async () => (await other.log()).includes(POSTGRES_ERRORS.cloneSourceDamaged.code);
  await until('the clone names the damaged source', isRefused, WITHIN_MS);
  const body = { leader: primary.name, candidate: good.name };
  expect(await primary.api('/switchover', { method: 'POST', body })).toMatchObject({ status: 200 });
  await until('the old primary is a replica', async () => (await primary.api('/replica')).status === 200);
  expect(await primary.api('/reinitialize', { method: 'POST', body: { force: true } })).toMatchObject({ status: 200 });
  // A clone of a few seconds can go unnoticed until the next recheck, a minute later.
  await expect
    .poll(async () => (await records()).flatMap(({ damaged }) => damaged), { timeout: WITHIN_MS, interval: 1_000 })
    .toEqual([]);
  await expectResolved(http, alert);
  await expect.poll(isPublished, { timeout: WITHIN_MS, interval: 1_000 }).toBe(false);
}, 300_000);

test('doctor names an old set-aside copy with its size, and no recent one', async () => {
  const old = `${primary.dataDir}.diverged-2020-01-01T000000`;
  mkdirSync(old);
  writeFileSync(join(old, 'table'), Buffer.alloc(3 * 2 ** 20, 1));
  const { findings } = await new Doctor(primary.file).report('--timeout', '60s');
  expect(findings.filter(({ id }) => id === 'set-aside-copy')).toMatchObject([
    { summary: `${primary.name} keeps 3 MB of old data in ${old}` },
  ]);
});
