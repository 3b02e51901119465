// A package update replaces PostgreSQL's libraries under a running server. Version 15.18, for example, cannot load
// the WAL receiver of 15.20. That shows only when the standby next connects, which is often during a failover.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestMember } from '../../support/kornak-cluster.ts';

/** PostgreSQL empties pgsql_tmp when it starts, so the unusable library is there until a restart. */
async function breakReceiverLibrary(member: TestMember): Promise<void> {
  const dir = join(member.dataDir, 'base/pgsql_tmp/pgsql_tmp_lib');
  await member.sql(`COPY (SELECT 1) TO PROGRAM 'mkdir -p ${dir} && cat > ${dir}/libpqwalreceiver.so'`);
  await member.sql(`ALTER SYSTEM SET dynamic_library_path = '${dir}:$libdir'`);
  await member.sql('SELECT pg_reload_conf()');
}

test('strict mode accepts writes after a failover, although the last standby needs a restart to stream', async () => {
  const cluster = await prepareCluster({ dcs: { synchronous_mode: true, synchronous_mode_strict: true } });
  onTestFinished(() => cluster.stop());
  cluster.startAll();
  const leader = await cluster.streaming();
  await cluster.synchronous();
  for (const member of cluster.others(leader)) await breakReceiverLibrary(member);
  const writer = new CountingWriter(cluster);
  await writer.start();
  try {
    await writer.acknowledges();
    await leader.killNode();
    await writer.acknowledges();
  } finally {
    await writer.stop();
  }

  expect(await writer.lost()).toEqual([]);
  const logs = await Promise.all(cluster.others(leader).map((member) => member.log()));
  // The successor needs no WAL receiver, and its restart would delay the failover.
  expect(logs.filter((log) => log.includes('rule=M38'))).toHaveLength(1);
});
