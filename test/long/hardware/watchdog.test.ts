// A leader with the kernel's softdog driver. The device belongs to a QEMU guest, so only the guest is reset. The tests build on each other.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { Workspace } from '../../../lab/cluster/workspace.ts';
import { Guest, guestMissing } from '../../../lab/hardware/guest.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { holdsWithin } from '../../../src/local/wait.ts';

const LEASE_SECONDS = 45;
const TIMEOUT_SECONDS = 40;
const CONFIG = {
  scope: 'guest',
  name: 'a',
  watchdog: { mode: 'required' },
  etcd3: { hosts: '127.0.0.1:2379' },
  restapi: { listen: '127.0.0.1:8008', connect_address: '127.0.0.1:8008' },
  bootstrap: { dcs: { ttl: LEASE_SECONDS, retry_timeout: 15 } },
  postgresql: {
    listen: '127.0.0.1:5432',
    connect_address: '127.0.0.1:5432',
    bin_dir: DEBIAN_BIN_DIR,
    data_dir: '/member/data',
    parameters: { unix_socket_directories: '/tmp' },
    authentication: { superuser: { username: 'postgres' }, replication: { username: 'postgres' } },
  },
};
const AS_SERVICE = 'choom -n -900 -- setpriv --reuid=postgres --regid=postgres --clear-groups';
const DEVICE = '/sys/class/watchdog/watchdog0';
const IS_PRIMARY = '/busybox wget -q -O /dev/null http://127.0.0.1:8008/primary 2> /dev/null';

describe.skipIf(guestMissing())('a real watchdog driver', { timeout: 600_000 }, () => {
  let workspace: Workspace;
  let guest: Guest;

  const waitFor = (condition: string): Promise<string> =>
    guest.run(`timeout 180 sh -c 'until ${condition}; do sleep 2; done' || { tail -n 40 /tmp/*.log; false; }`);

  async function lead(): Promise<void> {
    await guest.run(`${AS_SERVICE} kornak /member/kornak.yml >> /tmp/agent.log 2>&1 &
      echo $! > /tmp/agent.pid`);
    await waitFor(`[ -e /proc/$(cat /tmp/agent.pid)/exe ] || exit; ${IS_PRIMARY}`);
  }

  beforeAll(async () => {
    workspace = await Workspace.create(true);
    const dir = join(workspace.dir, 'root/member');
    await runChecked(['install', '-d', '-o', 'postgres', dir]);
    // initdb is much faster outside the emulator.
    await runChecked([...AS_POSTGRES, `${DEBIAN_BIN_DIR}/initdb`, '--no-sync', '--no-locale', join(dir, 'data')]);
    await writeFile(join(dir, 'kornak.yml'), stringify(CONFIG));
    guest = await Guest.boot(workspace.dir);
    // Loading its libraries for the first time can take longer than the agent waits.
    await guest.run(`${DEBIAN_BIN_DIR}/postgres --version`);
    await guest.run(
      'chown postgres /dev/watchdog /member/kornak.yml; etcd --heartbeat-interval 500 --election-timeout 2500 --data-dir /tmp/etcd > /tmp/etcd.log 2>&1 &',
    );
    await lead();
  });
  afterAll(async () => {
    guest?.cut();
    await workspace.remove();
  });

  test('is armed by the leader, and kept alive for longer than its timeout', async () => {
    expect(await guest.run(`cat ${DEVICE}/state ${DEVICE}/timeout`)).toBe(`active\n${TIMEOUT_SECONDS}`);
    expect(await guest.run(`sleep ${LEASE_SECONDS}; ${IS_PRIMARY}; cat ${DEVICE}/state`)).toBe('active');
  });

  // A container may not be allowed to lower the score, but the guest has its own kernel.
  test('protects the agent from the out-of-memory killer, but not PostgreSQL', async () => {
    expect(await guest.run('cat /proc/$(cat /tmp/agent.pid)/oom_score_adj')).toBe('-900');
    const scores = 'p=$(head -n 1 /member/data/postmaster.pid); ps -o oomadj= --pid $p --ppid $p | sort -u';
    expect(await guest.run(scores)).toBe('0');
  });

  test('is disarmed by a clean stop', async () => {
    await guest.run('kill $(cat /tmp/agent.pid)');
    await waitFor('[ ! -e /proc/$(cat /tmp/agent.pid)/exe ]');
    expect(await guest.run(`cat ${DEVICE}/state`)).toBe('inactive');
  });

  test('resets the machine within one lease if the agent and the guard freeze', async () => {
    await lead();
    await guest.run('cd /proc; for pid in [0-9]*; do [ ! $pid/exe -ef /node/bin/node ] || kill -STOP $pid; done');
    expect(await holdsWithin(() => !guest.isOn, LEASE_SECONDS * 1_000)).toBe(true);
    expect(guest.kernelLog).toContain('softdog: Initiating system reboot');
  });
});
