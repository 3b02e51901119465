// A cluster that is installed right after its machines' first boot. pg3 is a QEMU guest with Debian's kernel and 1 GB of memory.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { guestMissing } from '../../../lab/hardware/guest.ts';
import type { Machine } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';

/** Under emulation, a process can stall for seconds. */
const FILE = clusterFile([1, 2, 3], 'firewall: {public_ports: []}\npause_tolerance: 15s');

describe.skipIf(machinesMissing() ?? guestMissing())('a node with 1 GB of memory', { timeout: 900_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let guest: Machine;

  beforeAll(async () => {
    lab = await SetupLab.create(3, { debian: 12, cloud: true, guest: 'pg3', withKornak: [] });
    guest = lab.node(3);
  }, 1_500_000);
  afterAll(() => lab.remove());

  it("is installed on Debian's kernel, which takes setup's rules and settings", async () => {
    client = lab.client(await lab.apply(FILE));
    expect(await guest.run('uname -v')).toContain('Debian');
    expect(await guest.run('nft list ruleset')).toMatch(/all but SSH.*table inet kornak_pgbouncer/s);
    expect(Number(await guest.run('sysctl -n net.ipv4.tcp_retries2'))).toBeLessThan(15);
    expect(await client.sql(`SELECT pg_size_bytes(current_setting('shared_buffers')) <= 2^28`)).toBe('t');
  });

  it('serves as the primary with full shared buffers, and no process runs out of memory', async () => {
    if ((await lab.leader(1)) !== 3) await lab.node(1).run('kornakctl switchover --candidate pg3 --force');
    await client.startWriting();
    // One row for each page fills the buffers with little WAL.
    await client.sql(`CREATE TABLE wide (filler char(900)) WITH (fillfactor = 10);
      INSERT INTO wide SELECT '' FROM generate_series(1, 32768)`);
    await client.acknowledges();
    expect(await lab.leader(1)).toBe(3);
    expect(await guest.run('grep oom_kill /proc/vmstat')).toBe('oom_kill 0');
  });

  it('loses no commit in a power cut, and rejoins', async () => {
    await until(
      'there is a synchronous standby',
      async () => (await lab.members(1)).some(({ Role }) => Role === 'Sync Standby'),
      60_000,
    );
    // This shortens the next boot.
    await guest.run('touch /etc/cloud/cloud-init.disabled; sync /etc/cloud');
    await guest.cut();
    await client.acknowledges();
    await lab.operator.run('rm writing');
    expect(await client.lost()).toEqual([]);
    await guest.boot();
    const streams = `curl -fsS --cacert /etc/kornak/tls/ca.crt https://${guest.address}:8008/replica | grep streaming || { sleep 2; false; }`;
    await until('pg3 streams', () => lab.node(1).run(streams), 400_000);
  });
});
