import { describe, expect, test } from 'vitest';
import { memberAt } from '../../../src/client/members/find.ts';
import { probeMember } from '../../../src/client/members/probe.ts';
import type { StoredEvent } from '../../../src/core/explain/failover-chain.ts';
import type { ClusterView, MemberData } from '../../../src/core/model/cluster.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import type { KnownMember } from '../../../src/features/alerts/ledger/ledger.ts';
import { hasOtherClaim } from '../../../src/features/alerts/probe.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import type { BackupEntry, BackupStatus, RunRecord } from '../../../src/features/repository/status.ts';
import type { MemberFacts } from '../../../src/features/health/facts/member-facts.ts';
import { isServing } from '../../../src/features/health/snapshot.ts';
import { keyOf, type Verdict } from '../../../src/features/health/verdict.ts';
import { healthyView, NO_HISTORY, NOW_MS, type Parts, probe, verdictFor } from '../../support/alert-builders.ts';
import { at, configKey, member, patroniMember, syncOf } from '../../support/core-builders.ts';

const keysOf = ({ findings }: Verdict): string[] => findings.map(keyOf);

describe('members', () => {
  const verdict = (view: Partial<ClusterView>, roster: KnownMember[] = []): Verdict =>
    verdictFor({ view: healthyView(view), roster }, { replica_lag: 100 });
  const withB = (data: Partial<MemberData>, make = member): Partial<ClusterView> => ({
    members: [
      member('a', { role: 'primary' }),
      make('b', { replicationState: 'streaming', replayLsn: at(1000), ...data }),
    ],
  });
  const known = (name: string, isForgotten = false): KnownMember => ({ name, apiUrl: '', isForgotten, generation: 1 });
  const sync = (config: object, voters: string[], quorum = 0): Partial<ClusterView> => ({
    config: configKey({ synchronous_mode: true, ...config }),
    sync: { value: syncOf('a', voters, quorum), revision: 1 },
  });

  test.each([
    [1, '', []],
    [1, 'b', ['no_sync_standby/', 'sync_degraded/']],
    [11, '', ['no_sync_standby/', 'sync_degraded/']],
  ])('a cluster that is %i minutes old, and has had the synchronous standbys "%s"', (minutes, voters, keys) => {
    const event = (kind: string) => ({ kind, wallMs: NOW_MS - minutes * 60_000, evidence: { voters } });
    const history = { ...NO_HISTORY, events: () => ['cluster.bootstrapped', 'sync.changed'].map(event) };
    expect(keysOf(verdictFor({ view: healthyView(sync({}, [])), history }))).toEqual(keys);
  });

  test.each<[string, Partial<ClusterView>, string[]]>([
    ['a healthy cluster', {}, []],
    ['a crashed server', withB({ state: 'crashed' }), ['member_down/b', 'no_candidate/']],
    ['a replica that is being created', withB({ state: 'creating replica' }), []],
    [
      'a clone that waits for disk space',
      withB({
        state: 'creating replica',
        kornak: { protocol: 1, can: [], healing: { rung: 'clone', tries: 1, why: 'KN5242' } },
      }),
      ['member_down/b'],
    ],
    ['a cluster that is being created', { ...withB({ state: 'stopped' }), initialize: { value: '', revision: 1 } }, []],
    ['lag at the threshold', withB({ replayLsn: at(900) }), []],
    ['lag above the threshold', withB({ replayLsn: at(899) }), ['replica_lagging/b']],
    [
      'a replica that does not stream',
      withB({ replicationState: 'in archive recovery' }),
      ['no_replica_streaming/', 'replica_lagging/b'],
    ],
    [
      'a delayed replica',
      withB({ replayLsn: at(1), receiveLsn: at(1000), tags: { nofailover: true, noloadbalance: true } }),
      [],
    ],
    [
      'a replica that is tagged nostream',
      withB({ replicationState: 'in archive recovery', replayLsn: at(1), tags: { nostream: true } }),
      [],
    ],
    ['an old Patroni', { members: [member('a'), patroniMember('b', { xlogLocation: at(1000) })] }, []],
    ['enough synchronous standbys', sync({}, ['B']), []],
    ['no synchronous standby', sync({}, []), ['no_sync_standby/', 'sync_degraded/']],
    [
      'a dead standby in strict mode',
      sync({ synchronous_mode_strict: true }, ['gone']),
      ['commits_blocked/', 'sync_degraded/'],
    ],
    ['a quorum of one where two are wanted', sync({ synchronous_node_count: 2 }, ['b', 'c'], 1), ['sync_degraded/']],
  ])('%s', (_, view, expected) => {
    expect(keysOf(verdict(view))).toEqual(expected);
  });

  test('a synchronous standby that runs but does not stream does not count', () => {
    const strict = sync({ synchronous_mode_strict: true }, ['b']);
    const { findings } = verdict({ ...strict, members: [member('a', { role: 'primary' }), member('b')] });
    expect(findings.find(({ alert }) => alert === 'sync_degraded')?.summary).toContain('commits are blocked');
    expect(keysOf(verdict({ ...strict, members: [member('a'), patroniMember('b')] }))).toEqual([]);
  });

  test.each<[object, Partial<MemberData>, string[]]>([
    [{ host: 'source' }, { replicationState: 'streaming' }, []],
    [{ host: 'source' }, {}, ['no_replica_streaming/', 'replica_lagging/a']],
    [
      { host: 'source', restore_command: 'x' },
      { replicationState: 'in archive recovery' },
      ['no_replica_streaming/', 'replica_lagging/a'],
    ],
    [{ restore_command: 'x' }, { replicationState: 'in archive recovery' }, []],
    [{ host: 'source' }, { state: 'stopped' }, ['member_down/a']],
  ])('a standby leader with the source %j and %j', (source, data, expected) => {
    const members = [member('a', { role: 'standby_leader', ...data })];
    expect(keysOf(verdict({ config: configKey({ standby_cluster: source }), members }))).toEqual(expected);
  });

  test('a member whose key has expired is down until it is forgotten', () => {
    const status = { optime: at(1000), slots: {}, retainSlots: ['a', 'pg_4'] };
    expect(keysOf(verdict({ status }))).toEqual(['member_down/pg_4']);
    expect(keysOf(verdict({ status }, [known('pg-4')]))).toEqual(['member_down/pg-4']);
    const forgotten = verdict({ status }, [known('pg-4', true)]);
    expect(keysOf(forgotten)).toEqual([]);
    expect(forgotten.covers({ alert: 'disk_filling', member: 'pg-4' })).toBe(true);
  });

  test('a stopped member can be forgotten before its key expires', () => {
    const forgotten = verdict(withB({ state: 'stopped' }), [known('b', true)]);
    expect(keysOf(forgotten)).toEqual([]);
    expect(forgotten.covers({ alert: 'member_down', member: 'b' })).toBe(true);
  });

  test('the other alerts of a member are not resolved because it went down', () => {
    expect(verdict({}, [known('d')]).covers({ alert: 'disk_filling', member: 'd' })).toBe(false);
    expect(verdict(withB({ state: 'stopped' })).covers({ alert: 'replica_lagging', member: 'b' })).toBe(false);
  });
});

describe('more than one primary', () => {
  const leader = probe('a', { isPrimary: true, isWritable: true });
  const subject = { alert: 'multiple_primaries', member: '' } as const;

  test('names the member that holds the leader lock', () => {
    expect(verdictFor({ members: [leader, probe('b', { isWritable: true }), probe('c')] }).findings).toMatchObject([
      { ...subject, summary: 'a and b run as primaries; a holds the leader lock' },
    ]);
  });

  test('is resolved only when every member answers', () => {
    expect(verdictFor({ members: [leader, probe('b')] }).covers(subject)).toBe(true);
    expect(verdictFor({ members: [leader, probe('b', { isReachable: false })] }).covers(subject)).toBe(false);
  });

  test.each<[Partial<MemberData>, boolean]>([
    [{ role: 'replica' }, false],
    [{ role: 'primary', state: 'stopped' }, false],
    [{ role: 'primary' }, true],
    [{ role: 'master' }, true],
  ])('a second member with %j is suspected: %s', (data, expected) => {
    expect(hasOtherClaim([member('a', { role: 'primary' }), member('b', data)], 'a')).toBe(expected);
  });
});

describe('no primary', () => {
  const noPrimarySummary = (facts: Parts) =>
    verdictFor(facts).findings.find(({ alert }) => alert === 'no_primary')?.summary;
  const probes = [probe('a', { isReachable: false, isStreaming: false }), probe('b')];

  test.each([
    [200, { role: 'primary', state: 'running' }, true],
    [200, { role: 'master', state: 'running' }, true],
    [200, { role: 'standby_leader', state: 'running' }, true],
    [200, { role: 'primary', state: 'crashed' }, false],
    [200, { role: 'replica', state: 'running' }, false],
    [503, { role: 'primary', state: 'running' }, false],
  ])('status %i with %j is a primary: %s', async (status, body, isPrimary) => {
    const callApi = () => Promise.resolve({ kind: 'answered', status, body: JSON.stringify(body) } as const);
    const answer = await probeMember(memberAt('a', 'http://a/patroni'), { callApi }, { budgetMs: 1, checksLock: true });
    expect(isServing(answer)).toBe(isPrimary);
  });

  test('does not wait for the lock of a dead leader to expire', () => {
    expect(
      noPrimarySummary({ members: probes, view: healthyView(), history: { ...NO_HISTORY, leaderSilentMs: 5_000 } }),
    ).toContain('a: unreachable');
  });

  test.each<[string, ClusterView | undefined, boolean, boolean]>([
    ['it has the lock and a replica streams', healthyView(), true, false],
    ['no replica streams', healthyView(), false, true],
    ['its lock has expired', healthyView({ leader: undefined }), true, true],
    ['etcd is silent too, but the replicas stream', undefined, true, false],
    ['etcd is silent too, and no replica streams', undefined, false, true],
  ])('the leader times out, and %s', (_, view, isStreaming, isOutage) => {
    const late = probe('a', { isReachable: false, isStreaming: false, isLate: true });
    expect(noPrimarySummary({ view, members: [late, probe('b', { isStreaming })] }) !== undefined).toBe(isOutage);
  });

  test.each<[string, boolean, ClusterView | undefined, boolean]>([
    ['is silent too, although a replica has not noticed', false, healthyView(), true],
    ['is silent too, and so is etcd', false, undefined, true],
    ['answers, although no replica streams', true, healthyView(), false],
  ])("the leader's agent times out, and its PostgreSQL %s", (_, doesServerAnswer, view, isStreaming) => {
    const late = probe('a', { isReachable: false, isStreaming: false, isLate: true, doesServerAnswer });
    expect(noPrimarySummary({ view, members: [late, probe('b', { isStreaming })] }) === undefined).toBe(
      doesServerAnswer,
    );
  });

  test('a primary that hangs does not count, although it has the lock', () => {
    const view = healthyView({
      members: [member('a', { role: 'primary', kornak: { protocol: 1, can: [], unfit: 'hung' } })],
    });
    expect(noPrimarySummary({ view, members: [probe('a', { isPrimary: true })] })).toContain('hangs');
  });

  test('a leader that keeps renewing its lock is alive', () => {
    expect(
      noPrimarySummary({ members: probes, view: healthyView(), history: { ...NO_HISTORY, leaderSilentMs: 36_000 } }),
    ).toBeUndefined();
  });

  test('a primary may run without its agent in maintenance mode', () => {
    const view = healthyView({ config: configKey({ pause: true }), leader: undefined });
    expect(noPrimarySummary({ members: probes, view })).toBeUndefined();
    const idle = [probes[0] ?? probe('a'), probe('b', { isStreaming: false })];
    expect(noPrimarySummary({ members: idle, view })).toContain('maintenance mode');
  });
});

describe('failover', () => {
  const event = (kind: string, name: string, agoMs: number, evidence = {}): StoredEvent => ({
    kind,
    member: name,
    wallMs: NOW_MS - agoMs,
    wallAt: '',
    rule: '',
    text: '',
    evidence,
  });
  const promotion = [event('leader.acquired', 'a', 900, { previous: 'b' }), event('postgres.promoted', 'a', 100)];
  const switchover = [event('switchover.started', 'b', 2000), event('leader.released', 'b', 1000), ...promotion];
  const history = [{ timeline: 1, lsn: at(5), reason: '', at: new Date(NOW_MS).toISOString(), newLeader: 'a' }];
  const findings = (events: StoredEvent[], afterMs = 0) =>
    verdictFor({
      view: healthyView({ history: { value: history, revision: 1 } }),
      history: { ...NO_HISTORY, events: () => events },
      nowMs: NOW_MS + afterMs,
    }).findings;

  test('fires until the end of its window', () => {
    expect(findings(promotion, 59_000)).toMatchObject([{ summary: 'a took over from b at 2030-01-10T00:00:00.000Z' }]);
    expect(findings(promotion, 60_000)).toEqual([]);
  });

  test('a switchover is not a failover, even after an agent restart', () => {
    expect(findings(switchover)).toEqual([]);
    expect(
      findings([...switchover, event('postgres.demoted', 'b', -500), event('leader.acquired', 'a', -9000)]),
    ).toEqual([]);
  });

  test('the same member becoming primary again is not a failover', () => {
    expect(findings([event('leader.acquired', 'a', 900, { previous: 'a' })])).toEqual([]);
  });
});

describe('resources', () => {
  const facts = (freeBytes: number, expiresAt: string): MemberFacts => ({
    member: 'a',
    clock_ms: NOW_MS,
    disks: [{ path: '/data', uses: ['data'], total_bytes: 1000, free_bytes: freeBytes }],
    certificates: [{ setting: 'restapi.certfile', path: '/a.crt', subject: '', expires_at: expiresAt }],
    postgres: null,
    postgres_error: 'down',
  });

  test('disks and certificates are checked while PostgreSQL is down, and nothing that needs it is resolved', () => {
    const verdict = verdictFor({ servers: [facts(150, '2030-01-09T00:00:00Z')] });
    expect(verdict.details.map(({ symptom }) => symptom.summary).toReversed()).toEqual([
      'the file system of /data on a is 85% full, with 150 bytes free',
      '/a.crt (restapi.certfile) on a expired at 2030-01-09T00:00:00Z',
    ]);
    expect(verdict.covers({ alert: 'archiving_failing', member: 'a' })).toBe(false);
    expect(keysOf(verdictFor({ servers: [facts(151, '2030-04-10T00:00:00Z')] }))).toEqual([]);
  });

  test.each([
    ['disk_filling', 'disks'],
    ['certificate_expiring', 'certificates'],
  ] as const)('%s is not resolved while one of the %s is unreadable', (alert, kind) => {
    const postgres = {
      slots: [],
      archiver: {},
      wal: { segment_bytes: 2 ** 24, size_bytes: 0, min_bytes: 0, max_bytes: 0 },
    } as unknown as MemberFacts['postgres'];
    const isResolved = (paths: string[]): boolean => {
      const unreadable = { disks: [], certificates: [], [kind]: paths };
      const given = { ...facts(900, '2031-01-01T00:00:00Z'), postgres, unreadable };
      return verdictFor({ servers: [given] }).covers({ alert, member: 'a' });
    };
    expect([isResolved([]), isResolved(['/other'])]).toEqual([true, false]);
  });

  test("etcd's NOSPACE alarm fires whatever its size, and an unknown size resolves nothing", () => {
    const health = { has_quorum: true, endpoints: [], member_count: 1, alarms: [] };
    expect(keysOf(verdictFor({ etcd: { ...health, alarms: ['NOSPACE'] } }))).toEqual(['etcd_full/', 'etcd_quota/']);
    expect(verdictFor({ etcd: health }).covers({ alert: 'etcd_quota', member: '' })).toBe(false);
  });
});

describe('backups', () => {
  const listing = { repository: '', stanza: '', encrypted: false, backups: [], restorable: [], gaps: [] };
  const backup = (finishedAt: string): BackupEntry => ({ label: 'F', finished_at: finishedAt }) as BackupEntry;
  const failed: RunRecord = { ok: false, member: 'a', started_at: '', finished_at: '', duration_ms: 1 };
  const alertsOf = (status: Partial<BackupStatus>, backupsOnForMs: number): string[] =>
    keysOf(verdictFor({ backup: { ...emptyStatus('a'), listing, ...status }, backupsOnForMs }, { backup_age: '24h' }));
  const own = BACKUP_ERRORS.ownArchiving({ setting: 'archive_command', source: 'postgresql.auto.conf on a' });
  const overridden = { member: 'a', members: [{ name: 'a', problem: own }], problems: [own] };
  const unready = { listing: null, problems: [BACKUP_ERRORS.restartPending({ scope: 'c', member: 'a' })] };

  test('a first backup that a switchover has cancelled is still awaited, for a limited time', () => {
    const problem = BACKUP_ERRORS.leaderChanged({ operation: 'backup', member: 'b' });
    const status = { last_attempt: { ...failed, problem }, problems: [BACKUP_ERRORS.noBackup()] };
    expect([alertsOf(status, 90_000), alertsOf(status, 1e6)]).toEqual([[], ['backup_too_old/']]);
    expect(alertsOf({ ...status, running: { kind: 'backup', member: 'a', task: '1' } }, 1e6)).toEqual([]);
  });

  test.each<[string, Partial<BackupStatus>, string[]]>([
    ['a recent backup', { last_backup: backup('2030-01-09T00:00:00Z') }, []],
    ['an old backup', { last_backup: backup('2030-01-08T23:59:59Z') }, ['backup_too_old/']],
    ['a restart that is still pending', unready, ['backup_too_old/']],
    ['no backup', {}, ['backup_too_old/']],
    ['the first backup in progress', { running: { kind: 'backup', member: 'a', task: '1' } }, []],
    ['a repository that has not been read yet', { listing: null }, []],
    [
      'a held archive and an overdue expiry',
      {
        last_backup: backup('2030-01-10T00:00:00Z'),
        problems: (['KN0113', 'KN0151'] as const).map((code) => ({ code, message: 'why', hint: '' })),
      },
      ['archive_held/', 'expiry_failing/'],
    ],
    [
      'another archive_command after a backup',
      { last_backup: backup('2030-01-10T00:00:00Z'), ...overridden },
      ['archiving_off/'],
    ],
    ['another archive_command before any backup', overridden, ['backup_too_old/']],
    ['a failed drill', { last_backup: backup('2030-01-10T00:00:00Z'), last_drill: failed }, ['drill_failed/']],
  ])('%s', (_, status, expected) => {
    expect(alertsOf(status, 300_000)).toEqual(expected);
  });

  test.each<[string, Partial<BackupStatus>, string[]]>([
    ['the restart is awaited', unready, []],
    ['the first backup is awaited', {}, []],
    ['a failed first backup is reported at once', { last_attempt: failed }, ['backup_too_old/']],
    ['unusable backups are reported at once', { listing: { ...listing, backups: [backup('')] } }, ['backup_too_old/']],
  ])('just after backups were turned on, %s', (_, status, expected) => {
    expect(alertsOf(status, 60_000)).toEqual(expected);
  });
});
