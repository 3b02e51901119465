// Members in states that together make the REST API show all of its optional fields.
import { createApiServer } from '../../../src/api/server.ts';
import type { DivergenceRecord } from '../../../src/core/model/divergence-record.ts';
import type { ClusterEvent, EventKind } from '../../../src/core/model/event.ts';
import { NO_HEALTH } from '../../../src/core/model/health.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { seen } from '../../../src/core/model/seen.ts';
import type { Snapshot } from '../../../src/core/model/snapshot.ts';
import type { ConfigApi } from '../../../src/ports/config-api.ts';
import { FakeDesk } from './fake-runtime.ts';
import { aPrimary, aSnapshot, aStandby, aView, HELD, NOW_MS, TWO } from './snapshots.ts';

export const DIVERGENCE: DivergenceRecord = {
  id: '20261123T120000',
  member: 'postgresql0',
  systemId: '7711251641445478941',
  at: '2026-11-23T12:00:00.000+00:00',
  cause: 'rewind',
  reason: 'the timeline diverged',
  verdict: 'diverged',
  leader: { member: 'postgresql1', timeline: 2 },
  timeline: 1,
  fork: { timeline: 1, lsn: '0/4000060' },
  end: '0/4000160',
  bytes: 256,
  mayBeAcknowledged: false,
  transactions: { committed: 1, aborted: 0 },
  relations: [{ name: 'public.orders', records: 3 }],
  notes: ['one note'],
  kept: { directory: '/data.kornak/divergence/20261123T120000', files: ['000000010000000000000004'], bytes: 256 },
  setAside: null,
  state: 'recorded',
};

function event(kind: EventKind, second: number): ClusterEvent {
  const wallAt = `2026-11-23T11:59:0${second}.000+00:00`;
  return { kind, member: 'postgresql0', wallAt, atMs: second * 1_000, rule: 'L01', text: kind, evidence: {} };
}

const events = [event('leader.acquired', 1), event('postgres.promoted', 2)];
const schedule = '2100-01-01T00:00:00+00:00';
const busyMember = {
  ...(JSON.parse(TWO['members/postgresql1'] ?? '') as object),
  tags: { rack: 'r1' },
  pending_restart: true,
  pending_restart_reason: { max_connections: { old_value: '100', new_value: '110' } },
  scheduled_restart: { schedule, postmaster_start_time: '2026-11-23 06:35:21.788241+00:00' },
};

function busyView(mode: true | 'quorum') {
  return aView({
    ...TWO,
    config: JSON.stringify({ ttl: 30, pause: true, synchronous_mode: mode }),
    'members/postgresql1': JSON.stringify(busyMember),
    sync: '{"leader":"postgresql0","sync_standby":"postgresql1"}',
    failover: JSON.stringify({ leader: 'postgresql0', member: 'postgresql1', scheduled_at: schedule }),
    failsafe: '{"postgresql0":"http://127.0.0.1:38008/patroni"}',
    history: '[[1,67417464,"no recovery target specified","2026-11-23T06:38:49.683356+00:00","postgresql0"]]',
    'kornak/events': JSON.stringify(events),
    'kornak/last': 'not JSON',
  });
}

function leader(): Snapshot {
  const position = lsn(67393056);
  const sender = { name: 'postgresql1', user: 'replicator', clientAddress: '127.0.0.1', state: 'streaming' };
  const progress = { writeLsn: position, flushLsn: position, replayLsn: position };
  const senders = [
    { ...sender, ...progress, syncState: 'sync', syncPriority: 1, slot: undefined, hasReadSettings: true },
  ];
  const term = 12;
  return aSnapshot({
    view: busyView(true),
    sql: aPrimary({ senders }),
    lease: HELD.kind === 'held' ? { ...HELD, failsafeSinceMs: NOW_MS - 1_000 } : HELD,
    observation: { guard: { kind: 'armed', term, leaseId: '77', deadlineMs: NOW_MS + 4_000 } },
    snapshot: { events, clusterEvents: () => events, timing: { dueMs: NOW_MS - 10, beganMs: NOW_MS - 5 } },
  });
}

function troubledStandby(mode: true | 'quorum'): Snapshot {
  const view = busyView(mode);
  const sinceMs = NOW_MS - 1_000;
  const snapshot = aSnapshot({
    name: 'postgresql1',
    tags: { rack: 'r1' },
    view,
    sql: aStandby(),
    postgres: {
      health: {
        ...NO_HEALTH,
        server: { answeredMs: sinceMs, silentSinceMs: sinceMs, stuckSinceMs: sinceMs, refusal: 'too many clients' },
        storage: seen([{ use: 'data', path: '/data', state: 'full', sinceMs, freeBytes: 0, why: 'ENOSPC' }], NOW_MS),
      },
    },
    observation: {
      watchdog: { kind: 'unusable', why: 'no device' },
      grant: { kind: 'given', leader: 'postgresql0', connUrl: undefined, sinceMs, untilMs: NOW_MS + 1_000 },
      job: {
        job: { kind: 'checkpoint' },
        startedMs: sinceMs,
        deadlineMs: NOW_MS + 1_000,
        progress: { text: 'writing', percent: 50 },
        cancelled: false,
      },
      leaderSigns: {
        term: 12,
        beat: { atMs: sinceMs, renewMs: 1_000 },
        said: 'leads',
        link: 'open',
        postgres: { kind: 'answers', askedMs: sinceMs },
        lease: { askedMs: sinceMs, minAgeMs: 500 },
      },
    },
    snapshot: {
      member: view.members[1]?.data,
      healing: { rung: 'stream', tries: 1, why: 'not streaming', sinceMs },
      unreadySlots: ['orders'],
    },
  });
  const settings = { revision: 3, refused: 'bad value', refusedLocal: 'bad value', corrected: 'rounded' };
  const self = {
    ...snapshot.observation.self,
    settings,
    watchdog: { mode: 'required', safetyMarginS: 5 },
  } as const;
  return { ...snapshot, observation: { ...snapshot.observation, self } };
}

/** test/fixtures/release-0.1.0/api.json holds the answers of that release in each of these. */
export const SCENARIOS: Readonly<Record<string, () => Snapshot | undefined>> = {
  'a leader': leader,
  'a standby leader': () =>
    aSnapshot({
      view: aView({ ...TWO, config: '{"standby_cluster":{"host":"192.0.2.8"}}' }),
      sql: aStandby(),
      lease: HELD,
    }),
  'a plain replica': () => aSnapshot({ name: 'postgresql1', view: aView(TWO), sql: aStandby() }),
  'a synchronous standby in trouble': () => troubledStandby(true),
  'a quorum standby in trouble': () => troubledStandby('quorum'),
  'a stopped member without etcd': () => aSnapshot({}),
  'an agent before its first cycle': () => undefined,
};

const configApi: ConfigApi = {
  effective: () => [{ key: 'ttl', value: 30, source: 'default' }],
  tryOut: () => Promise.resolve([{ means: 'rules', outcome: 'passed', text: '' }]),
};

export interface Reply {
  readonly status: number;
  readonly mediaType: string | undefined;
  readonly text: string;
}

export type Send = (method: string, path: string, body?: unknown) => Promise<Reply>;

/** Runs `use` against a real HTTP listener of a member in the given state. */
export async function withApi<T>(snapshot: Snapshot | undefined, use: (send: Send) => Promise<T>): Promise<T> {
  const runtimeApi = new FakeDesk();
  runtimeApi.records = [DIVERGENCE];
  const server = createApiServer(runtimeApi, {
    configApi,
    listen: { host: '127.0.0.1', port: 0 },
    authentication: undefined,
    scope: 'batman',
    name: snapshot?.observation.self.name ?? 'postgresql0',
    log: { log: () => undefined },
    logBacklog: () => ({ waiting: 3, lost: 1 }),
  });
  if (snapshot !== undefined) runtimeApi.show(snapshot);
  await server.start();
  try {
    return await use(async (method, path, body) => {
      const response = await fetch(`http://127.0.0.1:${server.address()?.port}${path}`, {
        method,
        signal: AbortSignal.timeout(10_000),
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      const mediaType = response.headers.get('content-type')?.split(';')[0];
      return { status: response.status, mediaType, text: await response.text() };
    });
  } finally {
    await server.close();
  }
}
