// Each front end gets only the parts of a snapshot that it measures itself.
import { describe, expect, test } from 'vitest';
import { checkResult } from '../../../src/features/alerts/cli/check-result.ts';
import { runbookText } from '../../../src/features/alerts/cli/runbook.ts';
import { ruleFile } from '../../../src/features/alerts/prometheus/rules.ts';
import { overviewOf } from '../../../src/features/dashboard/state/overview.ts';
import { findingsOf } from '../../../src/features/dashboard/state/report-readers.ts';
import { CONDITION_NAMES, CONDITIONS, doctorIds } from '../../../src/features/health/catalog.ts';
import { membersFrom, type MemberSnapshot, primariesOf, type Snapshot } from '../../../src/features/health/snapshot.ts';
import { type Finding, verdictOf } from '../../../src/features/health/verdict.ts';
import { reportLines } from '../../../src/features/monitor/cli/print-report.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import {
  alertSettings,
  ledger,
  located,
  NO_HISTORY,
  NOW_MS,
  probe,
  snapshotFor,
} from '../../support/alert-builders.ts';
import { CAUSES, type Change, DEAD_MACHINE, snapshotAfter } from '../../support/health-cases.ts';
import { adviceFor } from '../../../src/features/health/advice.ts';

const RULES = (
  ruleFile(alertSettings()) as { groups: { rules: { labels: object; annotations: { runbook: string } }[] }[] }
).groups.flatMap(({ rules }) => rules);

/** What the alerts of one member find. */
function alertsOn(self: MemberSnapshot, full: Snapshot, change: Change): readonly Finding[] {
  const { cluster, nowMs, limits, view, roster, routing, clientProbe, etcd, certificates, backup, operations } = full;
  const members = full.members.map(({ name, key, status, facts, etcdError, virtualIp, inspection }) => ({
    name,
    key,
    ...(primariesOf(full).length !== 1 || name === 'a' ? { status } : {}),
    ...(name === self.name && { facts, etcdError, virtualIp, startup: inspection, checksums: self.checksums }),
    ...(typeof self.virtualIp?.error === 'string' && { virtualIp }),
  }));
  const history = { ...NO_HISTORY, ...change.history };
  const ofLeader = self.name === 'a' && {
    etcd,
    certificates,
    backup,
    failingChannels: full.failingChannels,
    lastDump: full.lastDump,
  };
  return verdictOf({
    cluster,
    nowMs,
    limits,
    view,
    roster,
    routing,
    clientProbe,
    members,
    history,
    operations,
    ...ofLeader,
  }).findings;
}

function frontEnds(change: Change) {
  const full = snapshotAfter(change);
  const { cluster, nowMs, limits, view } = full;
  const answers = full.members.map((self) => {
    const findings = alertsOn(self, full, change);
    const report = {
      version: 1,
      member: self.name,
      seesPrimary: true,
      findings,
      channels: [],
      ledger: ledger(),
    } as const;
    return {
      probe: { name: self.name, status: self.status },
      report: { ...report, replicaLagBytes: limits.replicaLagBytes },
    };
  });
  const doctor = diagnose(full);
  const issues = findingsOf(doctor);
  const { etcd } = doctor;
  const dashboard = overviewOf({
    snapshot: {
      cluster,
      nowMs,
      limits,
      view,
      members: membersFrom(
        view,
        answers.map((answer) => answer.probe),
      ),
    },
    reports: {
      findings: { state: 'ok', value: issues },
      quorum: { state: 'ok', value: etcd && { ...etcd, dependsOn: etcd.depends_on } },
    },
    lastView: view,
    etcdSeenAt: nowMs,
    mayStraddleSwitchover: false,
  });
  const alerts = [...new Set(answers.flatMap(({ report }) => report.findings.map(({ alert }) => alert)))];
  return { doctor, issues, dashboard, alerts, check: checkResult(located(view, full.operations), answers) };
}

test('a healthy cluster is healthy everywhere', () => {
  expect(frontEnds({})).toMatchObject({
    doctor: { findings: [], notes: [] },
    alerts: [],
    check: { state: 'OK' },
    dashboard: { verdict: { level: 'ok' } },
  });
});

const ABOUT_THE_OBSERVER = CONDITION_NAMES.filter((name) => CAUSES[name].history?.observer !== undefined);

test.each(ABOUT_THE_OBSERVER)('a member reports %s about itself, and nothing about the cluster', (alert) => {
  const history = { ...NO_HISTORY, ...CAUSES[alert].history };
  expect(verdictOf({ ...snapshotAfter(CAUSES[alert]), history }).findings).toMatchObject([{ alert, member: 'c' }]);
});

describe.each(CONDITION_NAMES.filter((name) => !ABOUT_THE_OBSERVER.includes(name)))(
  'all front ends agree on %s',
  (name) => {
    const { severity, quiet } = CONDITIONS[name];
    const level = severity === 'info' ? 'ok' : severity;
    const { doctor, issues, dashboard, alerts, check } = frontEnds(CAUSES[name]);
    const notifies = quiet === undefined;

    // Doctor sees one moment, and so no past event.
    const isPast = CAUSES[name].history?.events !== undefined;

    test('doctor', () => {
      const found = [...doctor.findings, ...(doctor.notes ?? [])].filter(({ id }) => doctorIds(name).includes(id));
      expect(new Set(found.map((each) => each.severity))).toEqual(
        new Set(isPast ? [] : [severity === 'info' ? 'notice' : severity]),
      );
      expect(found.some(({ condition }) => condition === name)).toBe(!isPast && name !== 'paused_too_long');
      expect(doctor.status).toBe(level);
      expect(reportLines(doctor).join('\n')).not.toMatch(/undefined|NaN|\[object/);
    });

    test('the alerts, check and Prometheus', () => {
      expect(notifies ? alerts.filter((alert) => alert === name) : alerts).toEqual(notifies ? [name] : []);
      expect(check.state).toBe(notifies ? level.toUpperCase() : 'OK');
      expect(check.problems.some(({ alert }) => alert === name)).toBe(notifies && level !== 'ok');
      const rule = RULES.find(({ annotations }) => annotations.runbook.endsWith(` ${name}`));
      expect(rule?.labels).toEqual(notifies ? { severity } : undefined);
    });

    if (notifies && level !== 'ok' && name !== 'paused_too_long')
      test('one name and one advice', () => {
        expect(reportLines(doctor).join('\n')).toContain(name);
        expect(check.summary).toContain(name);
        expect(JSON.stringify(dashboard.problems)).toContain(`"${name}/`);
        const { fix = '?' } = doctor.findings.find(({ condition }) => condition === name) ?? {};
        const finding = verdictOf(snapshotAfter(CAUSES[name])).findings.find(({ alert }) => alert === name);
        expect(finding?.hint ?? adviceFor(name, {}, 'shop').fix).toContain(fix);
      });

    test('the dashboard', () => {
      expect(issues[0]?.level ?? 'info').toBe(severity);
      expect(notifies || level === 'critical' ? [level] : [level, 'ok']).toContain(dashboard.verdict.level);
    });

    test('the runbook', async () => {
      const entry = await runbookText(name);
      expect(entry.split('\n')[2]?.toLowerCase()).toMatch(
        new RegExp(`^${severity}${notifies ? '\\.' : ', without a notification'}`),
      );
      for (const id of [name.replaceAll('_', '-'), ...doctorIds(name)]) expect(await runbookText(id)).toContain(entry);
      expect(entry).toContain(CONDITIONS[name].hint.slice(1));
    });
  },
);

describe('one dead machine', () => {
  const { doctor, issues, check, dashboard } = frontEnds({ c: DEAD_MACHINE });

  test('is one finding with its consequences', () => {
    expect(doctor.findings.map(({ id, caused_by: cause }) => [id, cause])).toEqual([
      ['member-missing', undefined],
      ['etcd-member-down', 'member_down/c'],
      ['proxy-offline', 'member_down/c'],
    ]);
    expect(reportLines(doctor).at(-1)).toMatch(/: 1 warning$/);
    expect(issues.map(({ consequences }) => consequences?.length)).toEqual([2]);
    expect(check.summary).toBe(
      'main: member_down (c): c is no longer registered in etcd (also: etcd_member_down, proxy_offline)',
    );
  });

  test("leaves no failover after the loss of the primary's machine", () => {
    expect(dashboard.verdict.sentence).toContain('no failover is possible if the machine of a fails');
    expect(dashboard.etcd.degraded).toBe('2 of 3 members');
  });

  test('does not explain a failure on another machine', () => {
    const other = frontEnds({ c: DEAD_MACHINE, b: { proxy: { state: 'offline' } } });
    expect(other.issues).toHaveLength(2);
    expect(other.check.summary).toContain('HAProxy on b');
  });

  test('comes after the commits that it blocks', () => {
    const strict = frontEnds({
      ...CAUSES.no_sync_standby,
      ...CAUSES.etcd_full,
      b: DEAD_MACHINE,
      config: { synchronous_mode_strict: true },
    });
    expect(strict.issues.map(({ subject }) => subject)).toEqual(['commits_blocked/', 'etcd_full/', 'member_down/b']);
    expect(strict.check.summary).toMatch(/^main: commits_blocked/);
    expect(strict.dashboard.verdict.sentence).toContain('commits blocked');
  });
});

test.each([false, true])(
  "without etcd's majority, doctor says first that there is no primary (timeouts: %s)",
  (isLate) => {
    const members = [
      ...['a', 'b'].map((name) => probe(name, { isReachable: false, isLate })),
      probe('c', { isStreaming: false }),
    ];
    const { findings } = diagnose(snapshotFor({ members, lastLeader: 'a', etcdError: 'no leader' }));
    expect(findings.map(({ id }) => id).slice(0, 2)).toEqual(['no-primary', 'etcd-unavailable']);
  },
);

test.each(CONDITION_NAMES)('on a cluster from setup, the fix of %s edits no file that setup overwrites', (name) => {
  const { findings, notes } = diagnose({ ...snapshotAfter(CAUSES[name]), isFromSetup: true, hasSetupEtcd: true });
  const fixes = [...findings, ...notes].flatMap(({ fix, commands }) => [fix, ...commands]).join('\n');
  expect(fixes).not.toMatch(
    /kornakctl reload|in the file of|its file\b|kornak\.yml|etcd3\.|--auto-compaction|routing forget|systemctl (kill|restart) /,
  );
});

test('one failed request of a member to etcd is only a warning in doctor', () => {
  const change = { c: { status: { dcs_last_seen: NOW_MS / 1000 - 5 }, more: { etcdError: 'timeout' } } };
  expect(diagnose(snapshotAfter(change)).findings).toMatchObject([{ id: 'member-without-etcd', severity: 'warning' }]);
});

test('the banner mentions a failover only where one would help', () => {
  const sentenceFor = (name: keyof typeof CAUSES): string => frontEnds(CAUSES[name]).dashboard.verdict.sentence;
  for (const name of ['requests_failing', 'application_silent', 'sequence_limit_imminent', 'lock_queue'] as const)
    expect(sentenceFor(name)).not.toContain('failover');
  expect(sentenceFor('primary_unhealthy')).toContain('a failover now would lose no data');
});

test('the alert for failing requests has their beginning, and the command that ends their blocker', () => {
  const trouble = {
    since_ms: NOW_MS - 70_000,
    symptom: '',
    cause: '',
    hint: 'End it.',
    session: { member: 'a', pid: 7 },
  };
  const facts = { trends: { minutes: [], cores: 2, trouble } };
  const workload = CAUSES.lock_queue.a?.workload;
  const { findings } = verdictOf(snapshotAfter({ a: { facts, workload } }), ['requests_failing']);
  expect(findings).toMatchObject([{ eventMs: trouble.since_ms, hint: expect.stringMatching(/^End it.*--pid 7"/) }]);
  expect(verdictOf(snapshotAfter({ a: { facts } })).findings[0]?.hint).not.toContain('--pid');
});
