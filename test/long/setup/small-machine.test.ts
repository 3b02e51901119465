// A cluster that is installed right after its machines' first boot. pg3 is a QEMU guest with Debian's kernel and 1 GB of memory.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { guestMissing } from '../../../lab/hardware/guest.ts';
import type { Machine } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';

/** The emulated guest is too slow for etcd and the proxies, and its processes can stall for seconds. */
const FILE = clusterFile(
  [1, 2, 3],
  'etcd: {hosts: [pg1]}\nproxy: {hosts: [pg1]}\nfirewall: {public_ports: []}\npause_tolerance: 15s',
);

describe.skipIf(machinesMissing() ?? guestMissing())('a node with 1 GB of memory', { timeout: 900_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let guest: Machine;

  const onGuest = (sql: string) =>
    guest.run('cd /; runuser -u postgres -- /usr/lib/postgresql/*/bin/psql -XAt app', sql);
  const untilReplayed = async () => {
    const lsn = await client.sql('SELECT pg_current_wal_flush_lsn()');
    await until(
      'pg3 has caught up',
      async () => {
        // Frequent questions would take the guest's CPU from the replay.
        await sleep(3_000);
        return (await onGuest(`SELECT pg_last_wal_replay_lsn() >= '${lsn}'`)) === 't';
      },
      400_000,
    );
  };

  beforeAll(async () => {
    lab = await SetupLab.create(3, { debian: 12, cloud: true, guest: 'pg3', withKornak: [] });
    guest = lab.node(3);
  }, 1_500_000);
  afterAll(() => lab.remove());

  it("is installed on Debian's kernel, which takes setup's rules and settings", async () => {
    client = lab.client(await lab.apply(FILE));
    expect(await guest.run('uname -v')).toContain('Debian');
    expect(await guest.run('nft list ruleset')).toContain('all but SSH');
    expect(Number(await guest.run('sysctl -n net.ipv4.tcp_retries2'))).toBeLessThan(15);
    expect(await client.sql(`SELECT pg_size_bytes(current_setting('shared_buffers')) <= 2^28`)).toBe('t');
  });

  it('fills its shared buffers, and no process runs out of memory', async () => {
    // One row for each page fills the buffers with little WAL.
    await client.sql(`CREATE TABLE wide (filler char(900)) WITH (fillfactor = 10);
      INSERT INTO wide SELECT '' FROM generate_series(1, 32768)`);
    await untilReplayed();
    expect(await guest.run('grep oom_kill /proc/vmstat')).toBe('oom_kill 0');
  });

  it('rejoins with every row after a power cut that loses its unsynced writes', async () => {
    // This shortens the next boot.
    await guest.run('touch /etc/cloud/cloud-init.disabled; sync /etc/cloud');
    await client.startWriting();
    await guest.cut();
    await client.acknowledges();
    await lab.operator.run('rm writing');
    await guest.boot();
    await untilReplayed();
    expect(await client.lost()).toEqual([]);
    const rows = 'SELECT count(*), sum(n), (SELECT count(*) FROM wide) FROM counted';
    expect(await onGuest(rows)).toBe(await client.sql(rows));
  });
});
