// Another replication client connects under the name of the last synchronous standby.
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { PASSWORDS } from '../../../src/local/cluster/member.ts';
import { ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';

/** Returns once the primary has had a report of flushed WAL from it. */
async function receiveAs(name: string, primary: TestMember, user: string): Promise<void> {
  const source = `host=${primary.target.host} port=${primary.port} user=${user} application_name=${name}`;
  const receiver = spawn(
    join(DEBIAN_BIN_DIR, 'pg_receivewal'),
    ['--synchronous', '--no-loop', '-D', mkdtempSync(join(primary.dir, 'wal-')), '-d', source],
    { env: { PGPASSWORD: PASSWORDS.replication }, stdio: 'ignore' },
  );
  onTestFinished(() => void receiver.kill());
  const reports = `select from pg_stat_replication where application_name = $1 and flush_lsn is not null
    and pid not in (select active_pid from pg_replication_slots where active)`;
  await until(`${name} reports WAL`, async () => (await primary.sql(reports, [name])).length > 0);
}

test("doctor names a client that has a synchronous standby's name, and no other client", async () => {
  const dcs = { synchronous_mode: true, synchronous_mode_strict: true };
  const cluster = await ownCluster({ members: ['a', 'b'], dcs });
  const { leader, replica } = await startPair(cluster);
  await cluster.synchronous();
  const user = String((await leader.sql('select usename from pg_stat_replication'))[0]?.['usename']);
  const doctor = async (): Promise<string> => (await leader.ctl('doctor')).stdout.replaceAll(/\s+/g, ' ');

  await receiveAs('backup_server', leader, user);
  expect(await doctor()).not.toContain('under the name of');

  await replica.killNode();
  await receiveAs(replica.name, leader, user);
  expect(await doctor()).toContain(`confirms commits on ${leader.name} under the name of the standby ${replica.name}`);
}, 180_000);
