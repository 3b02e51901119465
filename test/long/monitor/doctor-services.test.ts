// doctor's findings about certificates, proxies and backups, and the logs that need more than the default setup.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { servedCertificates } from '../../../src/features/health/facts/served-certificate.ts';
import type { LogEntry } from '../../../src/features/monitor/logs/logs.ts';
import { backupSettings } from '../../../lab/backup/repository.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { proxiesFor } from '../../../lab/proxy/cluster-proxies.ts';
import { missingProxies } from '../../../src/local/proxy/proxy-program.ts';
import { createAuthority, issueCertificate } from '../../../src/features/admin/tls/authority.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { LONG_LEASE, shareCluster } from '../../support/cluster-fixtures.ts';
import { API_LOGIN, Doctor } from '../../support/doctor.ts';
import { kornakCommand, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const authority = await createAuthority('demo', new Date());

let cluster: TestCluster;
let member: TestMember;
let doctor: Doctor;

async function issue(days: number): Promise<void> {
  const { certificate, key } = await issueCertificate(
    authority,
    { commonName: 'a', hosts: ['127.0.0.1'], days },
    new Date(),
  );
  await writeFile(join(member.dir, 'api.pem'), certificate + key);
}

shareCluster(
  {
    members: ['a'],
    dcs: { kornak: LONG_LEASE },
    parameters: { logging_collector: 'on', log_timezone: 'Asia/Kolkata', archive_mode: 'on' },
    // As in a container, the agent logs to a pipe.
    command:
      () =>
      (...args) => ['bash', '--norc', '-c', 'exec "$@" 2> >(cat)', 'bash', ...kornakCommand(...args)],
  },
  async (started) => {
    cluster = started;
    member = cluster.member('a');
    await issue(365);
    await writeFile(join(member.dir, 'ca.crt'), authority.certificate);
    await member.edit({
      restapi: { authentication: API_LOGIN, certfile: join(member.dir, 'api.pem'), cafile: join(member.dir, 'ca.crt') },
      kornak: { verify_peers: true, monitor: { etcd_log: cluster.etcd.members[0]?.logFile } },
    });
    member.start();
    await cluster.primary(120_000);
    doctor = new Doctor(member.file);
    await doctor.findsNothing();
  },
);

it('shows the logs of an agent that writes to a pipe, of the logging collector, and of etcd', async () => {
  await member.sql(`do $$ begin raise log 'collected'; end $$`);
  const entries = await until('the message is in the log', async () => {
    const { stdout } = await member.ctl('logs', '--since', '20m', '--json');
    const all = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as LogEntry);
    return all.some(({ text }) => text.includes('LOG:  collected')) ? all : undefined;
  });
  expect(new Set(entries.map(({ source }) => source))).toEqual(new Set(['agent', 'postgres', 'etcd']));
  // A misread time zone would put entries hours into the future.
  expect(entries.filter(({ time }) => Date.parse(time) > Date.now())).toEqual([]);
});

it('names an expiring certificate until its replacement has been loaded', async () => {
  await issue(3);
  await doctor.follow(await doctor.finds('certificate-expiring', /restapi\.certfile/));
  await until('the agent presents the short-lived certificate', async () => {
    const [served] = await servedCertificates([[member.name, `https://127.0.0.1:${member.apiPort}`]], 5_000);
    return served !== undefined && Date.parse(served.expires_at) < Date.now() + 4 * 86_400_000;
  });
  await issue(365);
  const finding = await doctor.finds('certificate-expiring', /presented by/);
  expect(finding.severity).toBe('critical');
  await doctor.follow(finding);
  await doctor.findsNothing();
});

it('recommends verifying the certificates of other members', async () => {
  await member.edit({ kornak: { verify_peers: false } });
  member.signal('SIGHUP');
  const finding = await doctor.finds('peers-unverified');
  await member.edit({ kornak: { verify_peers: true } });
  await doctor.follow(finding);
  await doctor.findsNothing();
});

describe.skipIf(missingProxies().length > 0)('with proxies', () => {
  it('names a proxy that is down, and a router that is gone', async () => {
    const proxies = await proxiesFor(cluster);
    onTestFinished(() => proxies.stop());
    await proxies.start();
    await doctor.findsNothing();
    await proxies.pgbouncer.kill();
    expect((await doctor.finds('proxy-failing', /PgBouncer/)).fix).toContain('Start PgBouncer');
    await proxies.pgbouncer.start();
    await doctor.findsNothing();
    await proxies.router.kill();
    const offline = await doctor.finds('proxy-offline');
    await doctor.follow({ ...offline, commands: offline.commands.filter((each) => each.includes('forget')) });
    await doctor.findsNothing();
  });
});

it.skipIf(!HAS_PGBACKREST)('names a repository without a backup, and an old backup', async () => {
  const configure = (kornak: unknown) =>
    runChecked(KORNAK.ctl(member.file, 'edit-config', '--force', '--apply', '-'), {
      input: JSON.stringify({ kornak }),
    });
  await configure({ backup: await backupSettings(cluster) });
  await doctor.follow(await doctor.finds('backup-problem', /KN0126/));
  await doctor.findsNothing();
  await configure({ alerts: { backup_age: 15 } });
  await doctor.follow(await doctor.finds('backup-old'));
  await doctor.findsNothing();
  await configure({ alerts: null });
});
