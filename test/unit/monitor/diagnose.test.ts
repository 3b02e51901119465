// Cases that are hard to produce on a real cluster. test/long has a real one for each finding.
import { describe, expect, it } from 'vitest';
import { memberAt } from '../../../src/client/members/find.ts';
import { memberStatusFrom } from '../../../src/client/members/status.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import type { Problem } from '../../../src/errors/problem.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import type { RunRecord } from '../../../src/features/repository/status.ts';
import type { EndpointHealth } from '../../../src/features/health/etcd/etcd-health.ts';
import type { Inspection } from '../../../src/features/health/facts/inspection.ts';
import { type MemberSnapshot, RUNS_PATRONI, type Snapshot } from '../../../src/features/health/snapshot.ts';
import { reportLines } from '../../../src/features/monitor/cli/print-report.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { alertSettings } from '../../support/alert-builders.ts';
import { at as lsn, configKey, member as memberKey, view } from '../../support/core-builders.ts';
import { PLAIN_HOST } from '../../support/health-cases.ts';

const PRIMARY = { state: 'running', role: 'master', xlog: { location: 100 }, replication: [{ application_name: 'b' }] };
const REPLICA = { state: 'running', role: 'replica', xlog: { replayed_location: 100 } };

/** As Patroni 3.0 reports it. */
function member(name: string, document: Record<string, unknown>, more: Partial<MemberSnapshot> = {}): MemberSnapshot {
  const key = memberAt(name, 'http://host/patroni').data;
  const status = memberStatusFrom(document);
  return {
    name,
    key,
    status,
    why: 'refused',
    explanation: undefined,
    inspection: undefined,
    isOlder: true,
    clock: undefined,
    ...more,
  };
}

function evidence(members: readonly MemberSnapshot[], more: Partial<Snapshot> = {}): Snapshot {
  const etcd = { has_quorum: true, endpoints: [], member_count: 1, alarms: [] };
  const absent = { view: undefined, etcdError: undefined, routing: undefined, backup: undefined };
  return {
    ...absent,
    cluster: 'c',
    nowMs: 0,
    etcd,
    limits: alertSettings(),
    lastLeader: 'a',
    members,
    certificates: [],
    skipped: [],
    ...more,
  };
}

const found = (given: Snapshot): readonly string[] =>
  diagnose(given).findings.map(({ id, member: name }) => `${id} ${name}`);

it("judges Patroni's replicas by the primary's senders, and accepts nostream", () => {
  const members = [
    member('a', PRIMARY),
    member('b', REPLICA),
    member('c', REPLICA),
    member('d', { ...REPLICA, tags: { nostream: true } }),
  ];
  expect(found(evidence(members))).toEqual(['replication-broken c']);
});

it('does not claim an outage when only the agent of the leader is silent', () => {
  expect(found(evidence([member('a', {}), member('b', REPLICA)]))).toEqual(['member-unreachable a']);
});

it('does not claim an outage when members may be unknown', () => {
  const report = diagnose(evidence([member('b', REPLICA)], { mayLackMembers: true, lastLeader: undefined }));
  expect([report.findings, report.skipped.map(({ subject }) => subject)]).toEqual([[], ['further members']]);
});

it('warns if checks failed to run, but not if an older member does not offer them', () => {
  const statusWith = (reason: string): string =>
    diagnose(evidence([member('a', PRIMARY), member('b', REPLICA)], { skipped: [{ subject: 'disks of b', reason }] }))
      .status;
  expect([statusWith('HTTP 401'), statusWith(RUNS_PATRONI)]).toEqual(['warning', 'ok']);
});

it('reports each reason for skipped checks once, unless another finding already warns', () => {
  const skipped = [
    { subject: 'disks of a', reason: 'HTTP 401' },
    { subject: 'disks of b', reason: RUNS_PATRONI },
    { subject: 'backups', reason: 'HTTP 401' },
  ];
  const report = diagnose(evidence([member('a', PRIMARY), member('b', REPLICA)], { skipped }));
  expect(report.findings).toMatchObject([{ id: 'checks-incomplete', severity: 'warning', evidence: ['HTTP 401'] }]);
  expect(report.skipped).toEqual(skipped);
  expect(found(evidence([member('a', PRIMARY), member('b', {})], { skipped }))).toEqual(['member-unreachable b']);
});

it('only warns about an empty repository until a backup has been tried', () => {
  const listing = { repository: '/backups', stanza: 'c', encrypted: false, backups: [], restorable: [], gaps: [] };
  const statusAfter = (attempt: RunRecord | null): string => {
    const backup = { ...emptyStatus('a'), listing, last_attempt: attempt, problems: [BACKUP_ERRORS.noBackup()] };
    return diagnose(evidence([member('a', PRIMARY), member('b', REPLICA)], { backup })).status;
  };
  const failed = { ok: false, member: 'a', started_at: '', finished_at: '', duration_ms: 0 };
  expect([statusAfter(null), statusAfter(failed)]).toEqual(['warning', 'critical']);
});

it('accepts a standby cluster', () => {
  expect(
    found(
      evidence([
        member('a', { ...REPLICA, role: 'standby_leader', replication: PRIMARY.replication }),
        member('b', REPLICA),
      ]),
    ),
  ).toEqual([]);
});

it.each<[string, readonly (readonly [number, number])[], readonly string[]]>([
  [
    'one of three',
    [
      [0, 5],
      [0, 5],
      [-4_000, -3_990],
    ],
    ['c'],
  ],
  [
    'one of two',
    [
      [0, 5],
      [4_000, 4_010],
    ],
    ['b'],
  ],
  [
    'none if only this machine is wrong',
    [
      [9_000, 9_005],
      [9_000, 9_005],
    ],
    [],
  ],
  [
    'none if a slow answer explains it',
    [
      [0, 5],
      [-500, 3_000],
    ],
    [],
  ],
])('finds the skewed clock: %s', (_, bounds, names) => {
  const members = bounds.map(([minMs, maxMs], at) =>
    member('abc'.charAt(at), at === 0 ? PRIMARY : { ...REPLICA, replication_state: 'streaming' }, {
      clock: { minMs, maxMs },
    }),
  );
  expect(found(evidence(members))).toEqual(names.map((name) => `clock-skew ${name}`));
});

describe('a timeout', () => {
  const endpoint = { url: 'http://e', state: 'unreachable', error: 'did not answer in 2.5 s', is_late: true };
  const etcd = { has_quorum: false, endpoints: [endpoint as EndpointHealth], member_count: 1, alarms: [] };
  const lateLeader = member('a', {}, { isLate: true, why: 'did not answer in 4 s' });

  it.each([true, false])(
    'of the leader without a quorum is an outage, unless failsafe mode is active (%s)',
    (isActive) => {
      const status = { ...REPLICA, replication_state: 'streaming', failsafe_mode_is_active: isActive };
      const endpoints = [{ url: 'http://e', state: 'no-quorum', error: 'no leader' } as EndpointHealth];
      const snapshot = evidence([lateLeader, member('b', status, { etcdError: 'no leader' })], {
        view: undefined,
        lastLeader: 'a',
        etcd: { ...etcd, endpoints },
        etcdError: 'no leader',
      });
      expect(found(snapshot).some((text) => text.startsWith('no-primary'))).toBe(!isActive);
    },
  );

  it.each<[string, Snapshot, string]>([
    ["of the leader's agent", evidence([lateLeader]), 'warning member-unreachable'],
    ['of the primary', evidence([member('a', { ...PRIMARY, state: 'unknown' })]), 'warning postgres-slow'],
    [
      'of etcd, which an agent reaches',
      evidence([member('a', PRIMARY, { etcdError: null })], { etcd, etcdError: 'late' }),
      'warning etcd-slow',
    ],
    [
      'of etcd, which the agents confirm',
      evidence([member('a', PRIMARY, { etcdError: 'down' })], { etcd, etcdError: 'late' }),
      'critical etcd-unavailable',
    ],
  ])('%s is no reason to touch a service', (_, given, expected) => {
    const report = diagnose(given);
    expect(report.findings.map(({ severity, id }) => `${severity} ${id}`)).toEqual([expected]);
    expect(reportLines(report).join(' ')).toContain('did not answer');
    expect(report.findings.flatMap(({ commands }) => commands).join(' ')).not.toMatch(/systemctl|restart/);
  });
});

it("never restarts the leader's agent, which would stop the primary", () => {
  expect(diagnose(evidence([member('a', {})])).findings[0]?.commands).toEqual(['systemctl start kornak']);
});

it('starts etcd in the unit that runs it', () => {
  const { findings } = diagnose(
    evidence([member('a', PRIMARY)], { etcd: undefined, etcdError: 'down', hasSetupEtcd: true }),
  );
  expect(findings[0]?.commands).toContain('systemctl start kornak-etcd');
});

it.each([
  [64 * 2 ** 20, []],
  [64 * 2 ** 20 + 1, ['replica-lagging b']],
])('reports a lag of %i bytes as the alert does by default', (lag, expected) => {
  const primary = member('a', { ...PRIMARY, xlog: { location: 100 + lag } });
  expect(found(evidence([primary, member('b', REPLICA)]))).toEqual(expected);
});

it('names a corrupt etcd', () => {
  const etcd = { has_quorum: true, endpoints: [], member_count: 3, alarms: ['CORRUPT'] };
  expect(found(evidence([member('a', PRIMARY)], { etcd }))).toEqual(['etcd-corrupt null']);
});

it('lists the most urgent finding first, and prints names as plain text and as one word of a command', () => {
  const name = 'x; reboot\u001B[2J';
  const report = diagnose(evidence([member('a', { ...PRIMARY, pending_restart: true }), member(name, REPLICA)]));
  expect(report.findings.map(({ severity }) => severity)).toEqual(['critical', 'warning']);
  const lines = reportLines(report);
  expect(lines.join('')).not.toMatch(/\p{Cc}/u);
  expect(lines).toContain(String.raw`    kornakctl logs c --member $'x; reboot\033[2J' --since 10m`);
});

describe('the commands for a problem', () => {
  const backupFinding = (problem: Problem) =>
    diagnose(evidence([member('a', PRIMARY)], { backup: { ...emptyStatus('a'), problems: [problem] } })).findings[0];

  it.each<[Problem, readonly string[]]>([
    [BACKUP_ERRORS.noBackup(), ['kornakctl backup create c']],
    [BACKUP_ERRORS.corrupt({ detail: '' }), ['kornakctl backup create c --type full']],
    [{ ...BACKUP_ERRORS.restartPending({ scope: 'c', member: 'a' }), member: 'a' }, ['kornakctl restart c a']],
  ])('name the cluster once: %#', (problem, commands) => {
    expect(backupFinding(problem)?.commands).toEqual([...commands, 'kornakctl backup status c']);
  });

  it('are not steps if they are one of several remedies', () => {
    const finding = backupFinding(BACKUP_ERRORS.repositoryFull({ repository: '/backups', detail: '' }));
    expect(finding?.fix).toContain('"kornakctl backup expire c"');
    expect(finding?.commands).toEqual(['kornakctl backup status c']);
  });

  it.each([
    ['b', [memberKey('b', { xlogLocation: lsn(100), timeline: 1 })]],
    ['NAME', []],
  ])('never make a failover to %s a step', (candidate, members) => {
    const paused = view({ leader: undefined, config: configKey({ pause: true }), members });
    const [finding] = diagnose(evidence([member('b', REPLICA)], { view: paused, lastLeader: undefined })).findings;
    expect(finding).toMatchObject({
      id: 'no-primary',
      fix: `Run "kornakctl resume c", or run "kornakctl failover c --candidate ${candidate}".`,
      commands: ['kornakctl explain c'],
    });
  });
});

describe('a fix that runs SQL', () => {
  const PAUSED = { ...REPLICA, xlog: { ...REPLICA.xlog, paused: true } };
  const SQL = "--command 'select pg_wal_replay_resume()'";
  const inspected = (name: string, superuser: Inspection['superuser']): Partial<MemberSnapshot> => ({
    inspection: {
      facts: { member: name, clock_ms: 0, disks: [], certificates: [], postgres: null, postgres_error: null },
      thresholds: null,
      agent_version: '1',
      config_file: '',
      superuser,
      api: { listen: '', is_authenticated: true, has_default_access: false, is_tls: false, verifies_peers: false },
      hba: null,
      other_services: [],
      has_setup_etcd: false,
      inspection_copy: null,
      unmanaged_primaries: [],
      ...PLAIN_HOST,
    },
  });
  const paused = (...members: readonly MemberSnapshot[]) =>
    diagnose(evidence(members)).findings.find(({ id }) => id === 'replay-paused');

  it("reads the superuser's password from its file", () => {
    const superuser = { username: 'dba', password_file: '/etc/my secrets/dba' };
    const finding = paused(member('a', PRIMARY), member('b', PAUSED, inspected('b', superuser)));
    expect(finding?.commands).toEqual([
      `PGPASSWORD="$(cat '/etc/my secrets/dba')" kornakctl query c --member b --username dba ${SQL}`,
    ]);
    expect(finding?.fix).toContain('as root on b');
  });

  it('asks for a password that is not in a file of its own', () => {
    const replica = member('b', PAUSED, inspected('b', { username: 'dba', password_file: null }));
    expect(paused(member('a', PRIMARY), replica)?.commands).toEqual([
      `kornakctl query c --member b --username dba ${SQL} --password`,
    ]);
  });

  it('takes the login from another member if the affected one runs Patroni', () => {
    const leader = member('a', PRIMARY, inspected('a', { username: 'dba', password_file: '/dba' }));
    const finding = paused(leader, member('b', PAUSED));
    expect(finding?.commands[0]).toContain('--member b --username dba');
    expect(finding?.fix).toContain('as root on a');
  });
});
