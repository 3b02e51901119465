import { expect, test } from 'vitest';
import { Commits } from '../../../src/features/probe/commits.ts';
import { type Endpoint, endpointsOf } from '../../../src/features/probe/endpoints.ts';
import { type AttemptError, CODES } from '../../../src/features/probe/session.ts';
import { blockingEndpoints, LOAD_BALANCER, VIRTUAL_IP } from '../../../src/features/probe/status.ts';
import { Tracker } from '../../../src/features/probe/tracker.ts';

const timing = () => ({ intervalMs: 5_000, timeoutMs: 5_000 });
const hosts = [1, 2, 3].map((n) => ({ name: `pg${n}`, address: `10.0.0.${n}` }));
const proxy = { hosts, virtualIp: '10.0.0.100', writePort: 5000, readPort: 5001, poolPort: 6432, poolPrepares: true };
const SOURCES = {
  settings: { pool: undefined, write: undefined, read: undefined, caFile: undefined },
  installed: { version: 1 as const, cluster: 'shop', nodes: [], users: [], proxy },
  leader: { name: 'pg1', postgres: { host: '10.0.0.1', port: 5432 } },
  isStandbyCluster: false,
};
const READING = { nextXid: 7, standbyNames: 'pg2', lookupRole: '1' };

/** The error code of an endpoint that fails. */
type Fault = (endpoint: Endpoint) => string | false;

class Run {
  readonly tracker = new Tracker(timing);
  nowMs = 0;
  lookupRole: string | null = '1';

  constructor(sources: Parameters<typeof endpointsOf>[0] = SOURCES) {
    this.tracker.setEndpoints(endpointsOf(sources), 0);
  }

  /** Returns the attempts. */
  pass(ms: number, fault: Fault = () => false, isPoolPaused = false): readonly Endpoint[] {
    const tried = [];
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs += 500)
      for (const endpoint of this.tracker.start(this.nowMs, isPoolPaused)) {
        const code = fault(endpoint);
        const login =
          code === false
            ? { latencyMs: 1, reading: { ...READING, lookupRole: this.lookupRole } }
            : { error: { code, detail: code } };
        this.tracker.finish(endpoint, this.nowMs, login, this.nowMs + 1);
        tried.push(endpoint);
      }
    return tried;
  }

  get hops(): readonly string[] {
    return [...new Set(this.tracker.statuses('confirmed').flatMap(({ failure }) => failure?.hop ?? []))];
  }

  get isCritical(): boolean {
    return blockingEndpoints(this.tracker.statuses('confirmed')).length > 0;
  }
}

function healthy(): Run {
  const run = new Run();
  run.pass(1_000);
  return run;
}

test('while all work, a minute tries all twelve endpoints, and starts four backends on the primary', () => {
  const tried = healthy().pass(60_000);
  expect([tried.filter(({ kind }) => kind === 'write').length, new Set(tried).size]).toEqual([4, 12]);
});

test.each<[string, Fault, string]>([
  ['alone', ({ host }) => host === LOAD_BALANCER && 'ECONNRESET', 'network'],
  ['with every PgBouncer', ({ kind }) => kind === 'pool' && 'ECONNREFUSED', 'pgbouncer'],
])('a load balancer that fails %s is critical', (_, fault, hop) => {
  const installed = { ...SOURCES.installed, proxy: { ...proxy, loadBalancer: 'db.example' } };
  const run = new Run({ ...SOURCES, installed });
  run.pass(1_000);
  run.pass(60_000, fault);
  expect([run.hops, run.isCritical]).toEqual([[hop], true]);
});

test.each<[string, Fault, string, boolean]>([
  ['every PgBouncer', ({ kind }) => kind === 'pool' && '08P01', 'pgbouncer', true],
  ['one PgBouncer', ({ kind, host }) => kind === 'pool' && host === 'pg2' && 'ECONNREFUSED', 'pgbouncer', false],
  ['one HAProxy', ({ host }) => host === 'pg2' && 'ECONNREFUSED', 'haproxy', false],
  ['one machine', ({ host }) => host === 'pg3' && 'ETIMEDOUT', 'network', false],
  ['the virtual IP', ({ host }) => host === VIRTUAL_IP && 'EHOSTUNREACH', 'virtual_ip', true],
  ['every write port', ({ kind }) => kind === 'write' && '53300', 'postgresql', true],
  ['every read port', ({ kind }) => kind === 'read' && 'ECONNRESET', 'haproxy', false],
  ['the certificates', () => 'CERT_HAS_EXPIRED', 'tls', true],
  ['pg_hba.conf', ({ kind }) => (kind === 'pool' ? '08P01' : '28000'), 'postgresql', true],
  ['the primary behind closed ports', ({ mustWrite }) => mustWrite && 'ECONNREFUSED', 'postgresql', true],
  ['a read-only default', ({ mustWrite }) => mustWrite && CODES.readOnly, 'postgresql', true],
  ["the probe's own password", ({ kind }) => (kind === 'pool' ? '08P01' : '28P01'), 'probe', false],
])('a failure of %s names its hop', (_, fault, hop, isCritical) => {
  const run = healthy();
  run.pass(32_000, fault);
  expect([run.hops, run.isCritical]).toEqual([[hop], isCritical]);
  run.pass(6_000);
  expect(run.hops).toEqual([]);
});

test('a failure of one kind of port is an outage at once, and is reported after twice the timeout', () => {
  const run = healthy();
  const fault: Fault = ({ kind }) => kind === 'pool' && '08P01';
  run.pass(13_500, fault);
  expect([run.tracker.blocked()?.sinceMs, run.isCritical]).toEqual([5_500, false]);
  run.pass(2_000, fault);
  expect(run.isCritical).toBe(true);
});

test('one attempt that a stalled prober ends late reports nothing', () => {
  const run = healthy();
  for (const endpoint of run.tracker.start(5_000, false))
    run.tracker.finish(endpoint, 5_000, { error: { code: undefined, detail: 'timeout' } }, 60_000);
  expect(run.hops).toEqual([]);
});

test('a new PgBouncer is tried once its lookup role exists', () => {
  const run = new Run();
  run.lookupRole = null;
  expect(run.pass(30_000).map(({ kind }) => kind)).not.toContain('pool');
  expect([run.hops, run.isCritical, run.tracker.hasTriedAll]).toEqual([['pgbouncer'], false, true]);
  run.lookupRole = '1';
  run.pass(6_000, ({ kind }) => kind === 'pool' && '08P01');
  expect(run.isCritical).toBe(false);
  run.pass(10_000, ({ kind }) => kind === 'pool' && '08P01');
  expect(run.isCritical).toBe(true);
});

test('a paused PgBouncer is not tried', () => {
  expect(
    healthy()
      .pass(30_000, undefined, true)
      .map(({ kind }) => kind),
  ).not.toContain('pool');
});

test('a failover between two attempts is an outage', () => {
  const run = healthy();
  run.tracker.leaderChanged(400);
  expect(run.tracker.blocked()?.sinceMs).toBe(400);
  run.pass(500);
  expect(run.tracker.blocked()).toBeUndefined();
});

test.each<[string, Fault, boolean]>([
  ['proxies that setup has not started', ({ kind }) => kind !== 'direct' && 'ECONNREFUSED', false],
  ['a pg_hba.conf that does not know the probe', ({ kind }) => (kind === 'pool' ? '08P01' : '28000'), false],
  ['a wrong password for an existing lookup role', ({ kind }) => kind === 'pool' && '08P01', true],
  ['a read-only default', ({ mustWrite }) => mustWrite && CODES.readOnly, true],
])('endpoints that have never worked: %s', (_, fault, isCritical) => {
  const run = new Run();
  run.pass(15_000, fault);
  expect(run.isCritical).toBe(isCritical);
});

test('without proxies, it tries the leader, and in a standby cluster nothing has to be writable', () => {
  expect(endpointsOf({ ...SOURCES, installed: undefined })).toMatchObject([
    { kind: 'direct', mustWrite: true, isForDiagnosis: false },
  ]);
  const standby = endpointsOf({ ...SOURCES, isStandbyCluster: true });
  expect(new Set(standby.map(({ kind, mustWrite }) => `${kind} ${mustWrite}`))).toEqual(
    new Set(['read false', 'direct false']),
  );
});

function committed(): Commits {
  const commits = new Commits(timing);
  commits.start(READING, 'term 1', 0);
  commits.finish({ latencyMs: 1, nextXid: READING.nextXid }, 1);
  return commits;
}

test.each([
  ['nothing has changed', READING, 'term 1', 3_000_000, false],
  ['an hour has passed', READING, 'term 1', 3_700_000, true],
  ['others have written', { ...READING, nextXid: 8 }, 'term 1', 5_000, true],
  ['others have written, in the same interval', { ...READING, nextXid: 8 }, 'term 1', 10, false],
  ['the leader has changed', READING, 'term 2', 10, true],
  ['the server waits for another standby', { ...READING, standbyNames: '*' }, 'term 1', 10, true],
])('whether it commits when %s', (_, ...[reading, members, nowMs, isDue]) => {
  expect(committed().start(reading, members, nowMs)).toBe(isDue);
});

test.each<[AttemptError['code'], string | undefined]>([
  [CODES.unconfirmed, 'standby'],
  ['53100', 'postgresql'],
  [CODES.lost, undefined],
])('a commit that ends with %s is repeated', (code, hop) => {
  const commits = committed();
  for (const atMs of [5_000, 10_000]) {
    expect(commits.start(READING, 'term 2', atMs)).toBe(true);
    commits.finish({ error: { code, detail: '' } }, atMs + 5_000);
  }
  expect(commits.failing?.isConfirmed === true ? commits.failing.failure.hop : undefined).toBe(hop);
});

test('a commit that loses its connection does not count as a time in which commits worked', () => {
  const commits = committed();
  commits.start(READING, 'term 2', 60_000);
  commits.finish({ error: { code: CODES.lost, detail: '' } }, 65_000);
  expect(commits.isInDoubt).toBe(true);
  commits.start(READING, 'term 2', 68_000);
  commits.finish({ error: { code: CODES.unconfirmed, detail: '' } }, 73_000);
  expect([commits.failing?.sinceMs, commits.workedMs, commits.isInDoubt]).toEqual([68_000, 55_000, false]);
});

test('an outage ends at the first tick after the proxies have found a new primary', () => {
  const run = healthy();
  run.tracker.leaderChanged(run.nowMs);
  run.tracker.primaryStarted(run.nowMs);
  run.pass(500, ({ kind }) => kind !== 'direct' && 'ECONNRESET');
  expect(run.tracker.blocked()).toBeDefined();
  run.pass(500);
  expect(run.tracker.blocked()).toBeUndefined();
});
