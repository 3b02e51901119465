// PostgreSQL versions other than 15, if they are installed from PGDG packages or by .ci/run.
import { execFileSync } from 'node:child_process';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { servedCertificate } from '../../../src/features/admin/tls/served.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { prepareCluster, until } from '../../support/kornak-cluster.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

const PARAMETERS = {
  fsync: false,
  wal_keep_size: '64MB',
  vacuum_defer_cleanup_age: 1,
  summarize_wal: 'off',
  archive_timeout: -5,
};

// The oldest and the newest version, and those that add or remove one of the parameters.
test.for([12, 13, 16, 17, 19])(
  'PostgreSQL %d is configured, streams, hands over, fails over and stops',
  async (version, { skip, onTestFinished }) => {
    const binDir = binDirOf(version);
    skip(binDir === undefined, 'it is not installed');
    const cluster = await prepareCluster({
      members: ['a', 'b'],
      dcs: { synchronous_mode: true, postgresql: { parameters: PARAMETERS } },
    });
    onTestFinished(() => cluster.stop());
    for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDir } });
    cluster.startAll();
    const first = await cluster.streaming();
    expect(await first.show('server_version')).toMatch(new RegExp(`^${version}\\D`));
    expect(await first.show(version < 13 ? 'wal_keep_segments' : 'wal_keep_size')).toBe(version < 13 ? '4' : '64MB');
    const { text } = await first.api('/patroni');
    expect(['vacuum_defer_cleanup_age', 'summarize_wal', '; 0 is used'].map((said) => text.includes(said))).toEqual([
      version >= 16,
      version < 17,
      true,
    ]);

    await patchConfig(first, { postgresql: { parameters: { max_files_per_process: 900 } } });
    await until(
      'a restart is pending',
      async () => (await first.api('/patroni')).text.includes('"new_value": "900"'),
      90_000,
    );
    expect(await first.log()).toContain('scratch start: passed');

    await cluster.synchronous();
    const answer = await first.api('/switchover', { method: 'POST', body: { leader: first.name } });
    expect(answer.status, `${answer.text}\n${await cluster.lastWords()}`).toBe(200);
    const second = await cluster.streaming();
    await cluster.synchronous();
    await second.sql('create table kept as select 1 as it');
    // A standby that reconnected just as it was removed may still have been listed above.
    await cluster.synchronous();
    await second.killNode();
    expect(await cluster.primary(60_000, second)).toBe(first);
    expect(await first.sql('table kept')).toEqual([{ it: 1 }]);
    first.signal('SIGTERM');
    expect([await first.exited(), await first.postgresPids()]).toEqual([0, []]);
  },
);

test('a standby of PostgreSQL 12 whose upstream is gone does not sleep through its stop', async (context) => {
  const binDir = binDirOf(12) ?? context.skip('it is not installed');
  const bench = new PostgresBench();
  context.onTestFinished(() => bench.close());
  const member = await bench.member('a', { binDir });
  const gone = await bench.member('gone');
  await member.done({ kind: 'bootstrap', settings: SETTINGS });
  // Whether it sleeps depends on when the signal arrives. It would sleep for five seconds and be killed after four.
  for (let round = 0; round < 5; round += 1) {
    await member.done({ kind: 'startStandby', follow: gone.asTarget(undefined), settings: SETTINGS });
    await until('it has tried to connect', async () => (await member.observe()).trouble?.kind === 'unreachable');
    await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'test' }, { withinMs: 5_000 });
    expect((await member.observe()).data).toMatchObject({ control: { state: 'shut down in recovery' } });
  }
});

test('a standby of PostgreSQL 12 is restarted to be cut off only once: its start may outlast the job', async (context) => {
  const binDir = binDirOf(12) ?? context.skip('it is not installed');
  const bench = new PostgresBench();
  context.onTestFinished(() => bench.close());
  const member = await bench.member('a', { binDir });
  const gone = await bench.member('gone');
  await member.done({ kind: 'bootstrap', settings: SETTINGS });
  await member.done({ kind: 'startStandby', follow: gone.asTarget(undefined), settings: SETTINGS });
  await member.done({ kind: 'cutOff', settings: SETTINGS });
  const { startedAt, upstream } = await member.standbyStatus();
  expect(upstream).toBeUndefined();
  await member.done({ kind: 'cutOff', settings: SETTINGS });
  expect(await member.standbyStatus()).toMatchObject({ startedAt, upstream: undefined, receiverRuns: false });
});

test('pg_hosts selects the certificate, and is tested before it applies', async ({ skip, onTestFinished }) => {
  const binDir = binDirOf(19);
  skip(binDir === undefined, 'it is not installed');
  const cluster = await prepareCluster({ members: ['a'] });
  onTestFinished(() => cluster.stop());
  const member = cluster.member('a');
  await member.edit({ postgresql: { bin_dir: binDir, config_dir: member.dir } });
  member.start();
  await cluster.primary();
  for (const name of ['usual', 'shop']) {
    const certificates = makeCertificates(name);
    onTestFinished(() => certificates.remove());
    const owner = String((await stat(member.dataDir)).uid);
    execFileSync('install', ['-m600', '-o', owner, certificates.serverCert, join(member.dataDir, `${name}.crt`)]);
    execFileSync('install', ['-m600', '-o', owner, certificates.serverKey, join(member.dataDir, `${name}.key`)]);
  }
  const edit = async (...lines: readonly string[]): Promise<string> => {
    const setting = `postgresql.pg_hosts=${JSON.stringify(lines)}`;
    const { stdout, stderr } = await cluster.ctl('edit-config', '--force', '-pssl=on', '-pssl_sni=on', '-s', setting);
    return stdout + stderr;
  };
  const served = async (servername: string): Promise<string | undefined> =>
    (await servedCertificate({ host: '127.0.0.1', port: member.port, isPostgres: true, servername }))?.subject;

  expect(await edit('* usual.crt usual.key', 'shop shop.crt shop.key')).toContain('Configuration changed');
  await until('it applies', async () => (await served('shop')) === 'CN=shop', 90_000);
  expect(await served('other')).toBe('CN=usual');
  expect(await member.show('hosts_file')).toBe(join(member.dir, 'pg_hosts.conf'));
  expect(await edit('* absent.crt usual.key')).toMatch(/could not load server certificate file.*absent\.crt/);
  expect(await cluster.storeValue('config')).not.toContain('absent');
});
