// The primary gives up a commit that etcd has not answered. The journal, the directories and the transactions are real.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { encodeRestore } from '../../../src/core/layout/restore-key.ts';
import { commitVersion } from '../../../src/core/stop/upgrade-writes.ts';
import { ClusterStop, type StopParts } from '../../../src/features/host/cluster-stop.ts';
import { type UpgradingMember, writeJournal } from '../../../src/features/upgrade/journal.ts';
import { Participant } from '../../../src/features/upgrade/participant.ts';
import type { Txn } from '../../../src/ports/store.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { FakeClock, FakeStore } from '../../support/runtime-ports.ts';

const keys = keysFor('service', 'shop');
const request = { id: 'u1', member: 'a', other: { kind: 'upgrade', members: [] } };
const versionOf = (major: number) => ({ major, system_id: String(major), bin_dir: '/' });

test.each([
  ['before the rollback', 0, '18'],
  ["between the rollback's read and its first write", 1, '18'],
  ['after that write', 2, '15'],
])('if the commit arrives %s, etcd and the data directory agree', async (_, arrival, version) => {
  const dir = mkdtempSync(`${tmpdir()}/kornak-upgrade-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [name, major] of Object.entries({ 'data.before-18': '15', 'data.upgrade-18': '18' })) {
    mkdirSync(`${dir}/${name}/global`, { recursive: true });
    for (const file of ['PG_VERSION', 'global/pg_control']) writeFileSync(`${dir}/${name}/${file}`, major);
  }
  const store = new FakeStore(new FakeClock());
  const view = () => decodeCluster([...store.keys.values()], store.revision, keys);
  store.write(keys.initialize, '15');
  store.write(keys.restore, encodeRestore({ run: { id: 'u1', member: 'a', phase: 'switching' }, restored: undefined }));
  const commit = commitVersion(
    { view: view(), keys, request },
    { systemId: '18', timeline: 1, major: 18, replicas: [] },
  );
  if (commit.kind !== 'write') throw new Error('the commit was refused');
  let writes = 0;
  const txn = async (each: Txn) => {
    writes += 1;
    if (writes === arrival) await store.txn(commit.txn);
    return store.txn(each);
  };
  const parts = { store: { txn }, keys, clock: PROCESS_CLOCK, read: () => Promise.resolve(view()) };
  const context = {
    clusterStop: () => new ClusterStop(parts as unknown as StopParts, request),
    dcs: { read: () => Promise.resolve({ view: view() }) },
    log: { log: () => undefined },
  };
  const local = { dataDir: `${dir}/data`, member: {}, context } as unknown as UpgradingMember;
  const from = versionOf(15);
  const to = versionOf(18);
  await writeJournal(local, { id: 'u1', role: 'primary', stage: 'linked', from, to, tablespaces: [] });

  if (arrival === 0) await store.txn(commit.txn);
  const participant = new Participant(local);
  await participant.abort('u1', undefined);
  await participant.settle();
  expect(writes).toBeGreaterThanOrEqual(arrival);
  expect([view().initialize.value, readFileSync(`${dir}/data/PG_VERSION`, 'utf8')]).toEqual([version, version]);
});
