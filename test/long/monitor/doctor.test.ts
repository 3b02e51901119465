// Breaks one cluster in each way that doctor knows, and follows the printed fix.
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { SettingMap } from '../../../src/core/settings/read-settings.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { TcpProxy } from '../../../lab/network/tcp-proxy.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { LONG_LEASE, shareCluster, startPair } from '../../support/cluster-fixtures.ts';
import { API_LOGIN, Doctor, WITH_API_LOGIN } from '../../support/doctor.ts';
import {
  type AgentCommand,
  kornakCommand,
  type TestCluster,
  type TestMember,
  until,
} from '../../support/kornak-cluster.ts';

const MIB = 1024 * 1024;
/** Doctor takes these from the members, although their alerts are off. */
const THRESHOLDS = { enabled: false, replica_lag: '16MB', slot_retention: '16MB' };

let cluster: TestCluster;
let doctor: Doctor;
let leader: TestMember;
let replica: TestMember;

/** Each member has its own Debian clusters and systemd units, so the machine's stay untouched. */
const command: AgentCommand = (...args) => {
  const dir = dirname(args.at(-1) ?? '');
  return ['env', `PG_CLUSTER_CONF_ROOT=${dir}/clusters`, `SYSTEMD_UNIT_PATH=${dir}/units`, ...kornakCommand(...args)];
};

shareCluster(
  {
    members: ['a', 'b'],
    etcdMembers: 3,
    etcdFlags: { 'quota-backend-bytes': String(24 * MIB) },
    dcs: { kornak: LONG_LEASE, ttl: 20, loop_wait: 2, retry_timeout: 5, ignore_slots: [{ name: 'by_hand' }] },
    parameters: { archive_mode: 'on', archive_command: 'true' },
    command: () => command,
  },
  async (started) => {
    cluster = started;
    for (const member of cluster.members) await member.edit({ ...WITH_API_LOGIN, kornak: { alerts: THRESHOLDS } });
    ({ leader, replica } = await startPair(cluster));
    doctor = new Doctor(leader.file);
    await doctor.findsNothing();
  },
);

async function ctl(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.ctl('--strict-exit', ...args);
  if (code !== 0) throw new Error(`kornakctl ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

const configure = (setting: string) => ctl('edit-config', '--force', '--no-trial', '-s', setting);

/** Changes a member's file and reloads it. Returns a function that restores the file without a reload. */
async function change(member: TestMember, patch: SettingMap): Promise<() => Promise<void>> {
  const before = await readFile(member.file);
  await member.edit(patch);
  member.signal('SIGHUP');
  return () => writeFile(member.file, before);
}

async function writeWal(segments: number): Promise<void> {
  for (let count = 0; count < segments; count += 1) await leader.sql('select txid_current(), pg_switch_wal()');
  await leader.sql('select txid_current()');
}

async function noteRoles(): Promise<void> {
  leader = await cluster.healthy();
  [replica = leader] = cluster.others(leader);
}

async function restartReplica(prefix: readonly string[]): Promise<void> {
  replica.signal('SIGTERM');
  await replica.exited();
  replica.start([], prefix);
  await cluster.healthy();
}

describe('leadership', () => {
  it('names a second primary, while its agent is dead and after it has returned', async () => {
    await ctl('pause', '--wait');
    await doctor.finds('maintenance-mode');
    await replica.killAgent();
    await doctor.finds('member-unreachable');
    await replica.sql('select pg_promote()');
    await doctor.finds('member-missing');
    const finding = await doctor.finds('multiple-primaries', /its agent does not answer/);
    replica.start();
    const managed = await doctor.finds(
      'multiple-primaries',
      new RegExp(`^${replica.name} is a primary on timeline .* does not hold the leader lock`, 'm'),
    );
    expect(finding.commands).toEqual([expect.stringMatching(/^systemctl start /), ...managed.commands]);
    await doctor.follow(managed);
    await doctor.findsNothing();
  });

  it('names a stopped server and a cluster without a primary', async () => {
    await ctl('pause', '--wait');
    process.kill(Number.parseInt(await readFile(join(leader.dataDir, 'postmaster.pid'), 'utf8'), 10), 'SIGINT');
    await doctor.finds('no-primary');
    await doctor.follow(await doctor.finds('postgres-down', /stopped/));
    await noteRoles();
    await doctor.findsNothing();
  });
});

it('names a frozen agent and a frozen etcd, which accept connections but never answer', async () => {
  replica.signal('SIGSTOP');
  try {
    expect(await doctor.finds('member-unreachable')).toMatchObject({
      member: replica.name,
      summary: expect.stringContaining('did not answer in 4 s') as string,
      commands: ['kornakctl doctor demo --timeout 60s'],
    });
  } finally {
    replica.signal('SIGCONT');
  }
  await doctor.findsNothing();

  for (const member of cluster.etcd.members) member.freeze();
  try {
    await doctor.finds('etcd-unavailable', /is unreachable/);
    expect((await doctor.report()).members).toEqual(['a', 'b']);
  } finally {
    await cluster.etcd.heal();
  }
  await noteRoles();
  await doctor.findsNothing();
});

describe('replication', () => {
  it('names the cause of broken replication, and the missing synchronous standby', async () => {
    await configure('synchronous_mode=true');
    await cluster.synchronous();
    const restore = await change(replica, { postgresql: { authentication: { replication: { password: 'wrong' } } } });
    await until('the replica has the wrong password', async () => {
      await leader.sql('select pg_terminate_backend(pid) from pg_stat_replication');
      return (await replica.log()).includes('KN8304');
    });
    const finding = await doctor.finds('replication-broken', /password authentication failed/);
    expect(finding.member).toBe(replica.name);
    expect(finding.fix).toContain('postgresql.authentication.replication');
    await doctor.finds('sync-degraded');
    await restore();
    await doctor.follow(finding);
    await doctor.findsNothing();
    await configure('synchronous_mode=false');
  });

  it('names paused replay', async () => {
    // Outside maintenance mode, the agent resumes replay by itself.
    await ctl('pause', '--wait');
    await replica.sql('select pg_wal_replay_pause()');
    await doctor.follow(await doctor.finds('replay-paused'));
    await doctor.findsNo('replay-paused');
    await doctor.follow(await doctor.finds('maintenance-mode'));
    await doctor.findsNothing();
  });

  it('names a replica whose replay is blocked by a query', async () => {
    await configure('postgresql.parameters.max_standby_streaming_delay=-1');
    await leader.sql('create table blocker ()');
    await until('the replica is ready', async () => (await replica.show('max_standby_streaming_delay')) === '-1');
    await until('the replica has the table', () => replica.sql('select from blocker').catch(() => undefined));
    const client = replica.client(120_000);
    await client.connect();
    await client.query('begin; select from blocker');
    await leader.sql('drop table blocker');
    await writeWal(3);
    const finding = await doctor.finds('replica-lagging');
    expect(finding.fix).toContain('End long queries');
    await doctor.follow(finding);
    await client.end();
    await doctor.findsNothing();
  });
});

describe('storage', () => {
  it('names an abandoned slot, whether it is configured or was created by hand', async () => {
    await configure('slots.warehouse.type=physical');
    await leader.sql(`select pg_create_physical_replication_slot('by_hand', true)`);
    await doctor.finds('slot-abandoned', /warehouse/);
    await writeWal(3);
    for (const name of [/by_hand/, /warehouse/]) {
      const finding = await doctor.finds('slot-abandoned', name);
      expect(finding).toMatchObject({ severity: 'warning', member: leader.name });
      await doctor.follow(finding);
    }
    await doctor.findsNothing();
  });

  it('names a slot whose consumer is connected but stuck', async () => {
    const [receiver] = await replica.sql('select pid from pg_stat_wal_receiver');
    const pid = Number(receiver?.['pid']);
    process.kill(pid, 'SIGSTOP');
    try {
      await writeWal(3);
      await doctor.follow(
        await doctor.finds('slot-retention', new RegExp(`slot ${replica.name} retains .* on ${leader.name}`)),
      );
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await doctor.findsNothing();
  });

  it('names failing archiving', async () => {
    const restore = await change(leader, { postgresql: { parameters: { archive_command: 'false' } } });
    await until('the command is in effect', async () => (await leader.show('archive_command')) === 'false');
    await writeWal(1);
    await doctor.follow(await doctor.finds('archiving-failing'));
    await restore();
    await ctl('reload', 'demo', '--force');
    await until('the command is restored', async () => (await leader.show('archive_command')) === 'true');
    await writeWal(1);
    await doctor.findsNothing();
  });

  it.skipIf(loopDisksRefused() !== undefined)('names a full disk', async () => {
    const disk = new LoopDisk(join(cluster.dir, 'disk.img'), join(cluster.dir, 'disk'), 'postgres', { sizeMiB: 100 });
    onTestFinished(() => disk.dispose());
    const restore = await change(replica, { log: { dir: disk.path } });
    await disk.fill();
    const finding = await doctor.finds('disk-space');
    expect(finding.summary).toContain(disk.path);
    await doctor.follow(finding);
    disk.unfill();
    await doctor.findsNothing();
    await restore();
    await ctl('reload', 'demo', '--force');
  });
});

describe('settings', () => {
  it('names a pending restart, after which the query statistics work', async () => {
    expect(await ctl('stats', 'queries', '--enable')).toContain('--rolling --pending');
    await doctor.follow(await doctor.finds('pending-restart', /restart of a, b[^]*shared_preload_libraries/));
    await noteRoles();
    await doctor.findsNothing();
    expect(await ctl('stats', 'queries', '--enable')).toBe('pg_stat_statements is enabled.\n');
    await leader.sql('select pg_sleep(0.5)');
    expect(await ctl('stats', 'queries')).toContain('select pg_sleep($1)');
  });

  it('names a rejected setting', async () => {
    const restore = await change(replica, { postgresql: { parameters: { shared_preload_libraries: 'missing' } } });
    const finding = await doctor.finds('settings-rejected');
    await restore();
    await doctor.follow(finding);
    await doctor.findsNothing();
  });

  it('names a skewed clock', async () => {
    // Only this agent's own view of the time changes.
    const script = join(replica.dir, 'skew.cjs');
    await writeFile(script, 'const { now } = Date; Date.now = () => now() + 30_000;');
    await restartReplica(['env', `NODE_OPTIONS=--require=${script}`]);
    expect(await doctor.finds('clock-skew', /ahead of the others/)).toMatchObject({ member: replica.name });
    await restartReplica([]);
    await doctor.findsNothing();
  });

  it('names other services that would start the data directory', async () => {
    const debian = join(replica.dir, 'clusters/15/main');
    const units = join(replica.dir, 'units');
    for (const dir of [debian, join(units, 'multi-user.target.wants')]) await mkdir(dir, { recursive: true });
    await writeFile(join(debian, 'postgresql.conf'), `data_directory = '${replica.dataDir}'\n`);
    await writeFile(join(debian, 'start.conf'), '# auto, manual or disabled\nauto\n');
    await doctor.follow(await doctor.finds('competing-service', /15\/main/));
    await doctor.findsNothing();

    const link = join(units, 'multi-user.target.wants/old.service');
    await writeFile(
      join(units, 'old.service'),
      `[Service]\nEnvironment=PGDATA=${replica.dataDir}/\nExecStart=/usr/bin/postgres -D \${PGDATA}\n`,
    );
    await symlink('../old.service', link);
    expect((await doctor.finds('competing-service')).commands).toEqual(['systemctl disable old.service']);
    await rm(link);
    await doctor.findsNothing();
  });
});

describe('security', () => {
  it('names a REST API without authentication', async () => {
    const restore = await change(replica, { restapi: { authentication: null } });
    const finding = await doctor.finds('api-admits-hosts');
    await restore();
    await doctor.follow(finding);
    await doctor.findsNothing();
  });

  it('names a trusted network, and a rule that is open to the world', async () => {
    const lines = ['host all app 10.1.0.0/16 trust', 'host all app 0.0.0.0/0 scram-sha-256'];
    const { postgresql } = JSON.parse(await readFile(replica.file, 'utf8')) as { postgresql: { pg_hba: string[] } };
    const restore = await change(replica, { postgresql: { pg_hba: [...postgresql.pg_hba, ...lines] } });
    const findings = [
      await doctor.finds('hba-trust', /host all app/),
      await doctor.finds('hba-world-open', /host all app/),
    ];
    await restore();
    for (const finding of findings) {
      expect(finding.fix).toContain(replica.file);
      await doctor.follow(finding);
    }
    await doctor.findsNothing();
  });

  it('names an invalid pg_hba.conf', async () => {
    const file = join(replica.dataDir, 'pg_hba.conf');
    const before = await readFile(file, 'utf8');
    await writeFile(file, `${before}host all all nowhere\n`);
    const finding = await doctor.finds('hba-invalid');
    await writeFile(file, before);
    await doctor.follow(finding);
    await doctor.findsNothing();
  });
});

describe.skipIf(findProgram('etcdctl') === undefined)('etcd', () => {
  const put = async (value: string) =>
    cluster.etcd.members[0]?.request('kv/put', { key: btoa('/filler'), value: btoa(value) });

  it('names a member that is down, and then the loss of the quorum', async () => {
    await cluster.etcd.members[1]?.kill();
    expect((await doctor.finds('etcd-member-down', /one more failure/)).commands).toContain('systemctl start etcd');
    await mkdir(join(leader.dir, 'units'), { recursive: true });
    await writeFile(join(leader.dir, 'units/kornak-etcd.service'), '');
    expect((await doctor.finds('etcd-member-down')).commands).toContain('systemctl start kornak-etcd');
    await cluster.etcd.members[2]?.kill();
    const finding = await doctor.finds('etcd-unavailable', /lost its quorum/);
    await cluster.etcd.heal();
    await doctor.follow(finding);
    await noteRoles();
    await doctor.findsNothing();
  });

  it('names a slow endpoint, and a member that is cut off', async () => {
    const port = Number(new URL(cluster.etcd.endpoints[0] ?? '').port);
    const slow = await TcpProxy.to(port, { delayMs: 150 });
    const link = await TcpProxy.to(port);
    onTestFinished(() => {
      for (const proxy of [slow, link]) proxy.close();
    });
    const file = join(cluster.dir, 'slow.yml');
    await writeFile(
      file,
      JSON.stringify({ scope: 'demo', ctl: { authentication: API_LOGIN }, etcd3: { hosts: `127.0.0.1:${slow.port}` } }),
    );
    await new Doctor(file).finds('etcd-slow', new RegExp(`:${slow.port}`));

    const before = await readFile(replica.file);
    await replica.edit({ etcd3: { hosts: [`127.0.0.1:${link.port}`], use_proxies: true } });
    await restartReplica([]);
    await link.refuse();
    expect(await new Doctor(leader.file).finds('member-without-etcd')).toMatchObject({ member: replica.name });
    await writeFile(replica.file, before);
    await restartReplica([]);
    await doctor.findsNothing();
  });

  it('names a corrupt etcd', async () => {
    const [member] = cluster.etcd.members;
    if (member === undefined) throw new Error('etcd has no member');
    const { header } = (await member.request('maintenance/status', {})) as { header: { member_id: string } };
    const alarm = { memberID: header.member_id, alarm: 'CORRUPT' };
    await member.request('maintenance/alarm', { ...alarm, action: 'ACTIVATE' });
    expect(await put('x')).toBeUndefined();
    await doctor.follow(await doctor.finds('etcd-corrupt'));
    await member.request('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
    await noteRoles();
    await doctor.findsNothing();
  });

  it('names missing compaction', async () => {
    for (let round = 0; round < 210; round += 1) await Promise.all(Array.from({ length: 50 }, () => put('x')));
    await doctor.follow(await doctor.finds('etcd-compaction'));
    await doctor.findsNothing();
  });

  it('names a full etcd', async () => {
    await until('etcd refuses writes', async () => (await put('x'.repeat(MIB / 2))) === undefined, 120_000);
    await doctor.follow(await doctor.finds('etcd-quota', /NOSPACE/));
    await doctor.findsNothing();
  });
});
