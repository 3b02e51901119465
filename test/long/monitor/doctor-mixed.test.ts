// doctor, logs and stats with members that have no monitor feature, and with different versions of PostgreSQL.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { Doctor, WITH_API_LOGIN } from '../../support/doctor.ts';
import { type AgentCommand, kornakCommand } from '../../support/kornak-cluster.ts';
import { fitForPatroni, patroniCommand, patroniMissing } from '../../support/patroni-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from '../upgrade/released-checkout.ts';

test.skipIf(patroniMissing() !== undefined || !historyHasRelease(PREVIOUS_RELEASE))(
  'doctor checks the previous release, and Patroni as far as it allows, with and without etcd',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const release = await buildRelease(PREVIOUS_RELEASE);
    const commands: Record<string, AgentCommand> = {
      patroni: patroniCommand,
      old: (...args) => [process.execPath, join(release, 'bin/kornak'), ...args],
    };
    const cluster = await ownCluster({
      members: ['new', 'old', 'patroni'],
      dcs: { loop_wait: 1, kornak: LONG_LEASE, failsafe_mode: true },
      command:
        (name) =>
        (...args) =>
          (commands[name] ?? kornakCommand)(...args),
    });
    const current = cluster.member('new');
    const old = cluster.member('old');
    const patroni = cluster.member('patroni');
    await fitForPatroni(patroni);
    for (const member of cluster.members) await member.edit(WITH_API_LOGIN);
    current.start();
    await cluster.primary(60_000);
    for (const member of [old, patroni]) member.start();
    await cluster.streaming(2, 120_000);

    const doctor = new Doctor(patroni.file);
    await doctor.finds('version-mismatch', /new runs Kornak \d.*\nold runs Kornak \d.*\npatroni runs Patroni \d/);
    await doctor.findsNo('postgres-down');
    const report = await doctor.report();
    expect(report.findings.map(({ id }) => id)).toEqual(['version-mismatch']);
    expect(report.skipped.map(({ subject }) => subject.split(' ').at(-1))).toEqual(['patroni']);
    expect(await cluster.ctl('logs', '-n', '5')).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/No logs from patroni/) as string,
    });
    expect((await cluster.ctl('stats', 'wal', '-m', 'patroni')).stderr).toContain('KN0014');
    expect((await cluster.ctl('doctor', '--bundle', join(cluster.dir, 'bundle.tar.gz'))).code).toBe(1);

    await cluster.ctl('pause', '--wait');
    await old.sql('select pg_wal_replay_pause()');
    await doctor.follow(await doctor.finds('replay-paused', /on old/));
    await doctor.findsNo('replay-paused');
    await cluster.ctl('resume', '--wait');

    await cluster.etcd.stop();
    for (const member of [old, patroni]) {
      const { members, findings } = await new Doctor(member.file).report();
      expect([members, findings[0]?.id]).toEqual([['new', 'old', 'patroni'], 'etcd-unavailable']);
    }
    await cluster.etcd.heal();

    for (const member of [old, patroni]) {
      member.signal('SIGTERM');
      await member.exited();
      commands[member.name] = kornakCommand;
      member.start();
    }
    await cluster.healthy();
    await doctor.findsNothing();
  },
);

const OLDER_MINOR = '/opt/kornak-test/postgresql-18.2/bin';

test.skipIf(binDirOf(18) === undefined || !existsSync(OLDER_MINOR))(
  'doctor names different minor versions of PostgreSQL',
  async () => {
    const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE }, seed: false });
    const a = cluster.member('a');
    const b = cluster.member('b');
    await a.edit({ ...WITH_API_LOGIN, postgresql: { bin_dir: binDirOf(18) } });
    await b.edit({ ...WITH_API_LOGIN, postgresql: { bin_dir: OLDER_MINOR } });
    await startPair(cluster);
    const doctor = new Doctor(a.file);
    await doctor.finds('version-mismatch', /b runs PostgreSQL 18\.2/);
    b.signal('SIGTERM');
    await b.exited();
    await b.edit({ postgresql: { bin_dir: binDirOf(18) } });
    b.start();
    await doctor.findsNothing();
  },
);
