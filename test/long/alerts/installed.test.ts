// Notifications, check and doctor agree on the cluster that setup installs. The tests share it, and the last ones destroy it.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import type { CheckResult } from '../../../src/features/alerts/cli/check-result.ts';
import type { AlertsStatus } from '../../../src/features/alerts/status.ts';
import { type ConditionName, CONDITIONS, doctorIds } from '../../../src/features/health/catalog.ts';
import type { DoctorReport } from '../../../src/features/monitor/doctor/report.ts';
import { until } from '../../support/kornak-cluster.ts';

const WITHIN_MS = 60_000;
const CLUSTER_FILE = `proxy: { virtual_ip: 10.0.0.100 }
alerts:
  delay: 5
  collect_interval: 5
  pause_age: 5
  disk_used_percent: 100
  channels: [{ command: /var/lib/postgresql/notify }]`;
const NOTIFY = '#!/bin/sh\necho "$ALERT_STATUS $ALERT_SEVERITY $ALERT_NAME" >> /var/lib/postgresql/sent\n';

describe.skipIf(installedMissing() !== undefined)('the installed cluster', { timeout: 180_000 }, () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode;

  const replicas = () => cluster.nodes.filter((node) => node !== primary);
  const onAll = (act: (node: InstalledNode) => Promise<unknown>) => Promise.all(cluster.nodes.map(act));
  const sent = (): string =>
    cluster.nodes
      .map(({ disk }) => join(disk, 'postgresql/sent'))
      .map((file) => (existsSync(file) ? readFileSync(file, 'utf8') : ''))
      .join('');
  const doctor = async (node = primary) =>
    JSON.parse((await node.try('kornakctl doctor --json --timeout 30s')).stdout) as DoctorReport;
  const eventually = <T>(read: () => T) => expect.poll(read, { timeout: WITHIN_MS, interval: 1_000 });

  /** Waits for the last notification first, because each member resolves its own alerts. */
  async function forgetSent(): Promise<void> {
    await until(
      'no alert is active or queued',
      async () => {
        const listed = await primary.run('kornakctl alerts list --json');
        const { alerts, pending, channels } = JSON.parse(listed) as AlertsStatus;
        if (alerts.length + pending.length > 0) throw new Error(listed);
        return channels.every(({ queued }) => queued === 0);
      },
      WITHIN_MS,
    );
    await onAll((node) => node.try('rm -f /var/lib/postgresql/sent'));
  }

  async function notified(status: string, names: readonly ConditionName[]): Promise<void> {
    for (const name of names) await eventually(sent).toContain(`${status} ${CONDITIONS[name].severity} ${name}\n`);
  }

  async function reported(state: string, names: readonly ConditionName[]): Promise<DoctorReport> {
    await notified('firing', names);
    const [report, { stdout }] = await Promise.all([doctor(), primary.try('kornakctl check --json --timeout 30s')]);
    const check = JSON.parse(stdout) as CheckResult;
    expect
      .soft([check.state, report.status], `${stdout}${JSON.stringify(report)}`)
      .toEqual([state.toUpperCase(), state]);
    expect.soft(check.problems.map(({ alert }) => alert)).toEqual(expect.arrayContaining([...names]));
    expect(
      names.filter((name) => !report.findings.some(({ id }) => doctorIds(name).includes(id))),
      JSON.stringify(report),
    ).toEqual([]);
    return report;
  }

  beforeAll(async () => {
    cluster = await InstalledCluster.create(CLUSTER_FILE);
    await onAll((node) => node.run('cd /var/lib/postgresql; cat > notify; chmod 755 notify', NOTIFY));
    primary = await cluster.healthy();
    await forgetSent();
  }, 240_000);
  afterAll(() => cluster.remove());

  test('sends nothing for a switchover, and notes that it has no backups', async () => {
    const candidate = await primary.sql(
      "select application_name from pg_stat_replication where sync_state = 'quorum' limit 1",
    );
    await primary.run(`kornakctl switchover --force --candidate ${candidate}`);
    primary = await cluster.healthy();
    await eventually(doctor).toMatchObject({
      status: 'ok',
      notes: expect.arrayContaining([
        expect.objectContaining({ id: 'no-backups', commands: ['kornakctl setup apply cluster.yml'] }),
      ]) as unknown,
    });
    expect(sent()).toBe('');
  });

  test('finds blocked commits from the sessions that wait, and a dead virtual IP', async () => {
    // The agent would resume a paused replay.
    const startup = "select pid from pg_stat_activity where backend_type = 'startup'";
    const signalReplay = (signal: string) =>
      Promise.all(replicas().map(async (node) => node.run(`kill -${signal} ${await node.sql(startup)}`)));
    await signalReplay('STOP');
    const commit = primary.sql('set synchronous_commit = remote_apply; create table waits ()');
    await onAll((node) => node.stop('kornak-keepalived'));
    // As systemd does.
    await onAll((node) => node.run('rm -rf /run/kornak-keepalived'));
    const names = ['commits_blocked', 'virtual_ip_down', 'keepalived_stopped'] as const;
    await reported('critical', names);
    await Promise.all([commit, signalReplay('CONT')]);
    await onAll((node) => node.run('mkdir -p /run/kornak-keepalived').then(() => node.start('kornak-keepalived')));
    await notified('resolved', names);
  });

  test("reports a long pause, too large a max_wal_size, etcd's certificates and a stopped etcd member", async () => {
    await primary.run(
      'kornakctl edit-config --force -p max_wal_size=900TB -s kornak.alerts.certificate_expiry=4000d; kornakctl pause',
    );
    await replicas()[0]?.stop('kornak-etcd');
    const names = ['paused_too_long', 'wal_exceeds_disk', 'certificate_expiring', 'etcd_member_down'] as const;
    await reported('warning', names);
    expect(await primary.run('kornakctl alerts list')).toContain('presented by etcd');
    await replicas()[0]?.start('kornak-etcd');
    await primary.run(
      'kornakctl resume; kornakctl edit-config --force -p max_wal_size=1GB -s kornak.alerts.certificate_expiry=null',
    );
    await notified('resolved', names);
  });

  test('names the stopped replicas when commits are blocked, and ends that alert after continue-alone', async () => {
    await forgetSent();
    await Promise.all(replicas().map((node) => node.stop('kornak')));
    await notified('firing', ['commits_blocked']);
    const { alerts } = JSON.parse(await primary.run('kornakctl alerts list --json')) as AlertsStatus;
    const blocked = alerts.find(({ alert }) => alert === 'commits_blocked');
    for (const { name } of replicas()) expect(blocked?.summary).toContain(`${name}: `);
    const [, command = ''] = /"(kornakctl continue-alone .*?)"/.exec(blocked?.hint ?? '') ?? [];
    await primary.run(`${command} --force`);
    await notified('resolved', ['commits_blocked']);
    await Promise.all(replicas().map((node) => node.start('kornak')));
    await cluster.healthy();
  });

  test("a member's silence covers its dead machine, which is one warning afterwards", async () => {
    await forgetSent();
    await primary.run(`kornakctl alerts silence all --member ${replicas()[0]?.name}`);
    await replicas()[0]?.cut();
    const status = async () => JSON.parse(await primary.run('kornakctl alerts list --json')) as AlertsStatus;
    const silenced = ({ alerts, pending }: AlertsStatus) => [...alerts, ...pending].filter((each) => each.is_silenced);
    // The member's key expires last, long after the delay of the other alerts.
    await eventually(async () => silenced(await status()).map(({ alert }) => alert)).toEqual(
      expect.arrayContaining(['member_down', 'etcd_member_down', 'proxy_offline', 'endpoint_failing']),
    );
    expect(sent()).toBe('');
    await primary.run(`kornakctl alerts unsilence ${(await status()).silences[0]?.id}`);
    const { findings, etcd } = await reported('warning', ['member_down', 'etcd_member_down', 'proxy_offline']);
    expect(findings.filter((each) => each.caused_by === undefined)).toMatchObject([{ id: 'member-missing' }]);
    expect(etcd?.depends_on).toContain(primary.name);
  });

  test('pages when a strict cluster has no standby', async () => {
    await primary.run('kornakctl edit-config --force -s synchronous_mode_strict=true');
    await replicas()[1]?.stop('kornak');
    expect((await reported('critical', ['commits_blocked'])).findings[0]?.condition).toBe('commits_blocked');
    await replicas()[1]?.start('kornak');
    await notified('resolved', ['commits_blocked']);
  });

  test("says that there is no primary when etcd's majority is lost with it", async () => {
    await primary.cut();
    await eventually(async () => (await doctor(replicas()[1])).findings.slice(0, 2).map(({ id }) => id)).toEqual([
      'no-primary',
      'etcd-unavailable',
    ]);
  });
});
