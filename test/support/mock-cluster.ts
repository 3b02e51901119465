// A cluster in memory for the tests of the dashboard and the operations: its keys in etcd, and its members' REST APIs.
import type { ApiCall, ApiReply } from '../../src/api/client.ts';
import type { JsonRecord } from '../../src/core/basics/json-record.ts';
import { sessionSource } from '../../src/features/dashboard/cli/local-dashboard.ts';
import type { DashboardSource } from '../../src/features/dashboard/source.ts';
import { Refusal } from '../../src/system/refusal.ts';
import { Operations } from '../../src/client/record/operations.ts';
import { PROCESS_CLOCK } from '../../src/system/process-clock.ts';
import { OperationsRig } from './operations-rig.ts';
import type { FailoverRequest } from '../../src/core/model/cluster.ts';
import { aSession, ETCD_DOWN, type FakeSession, readingOf } from '../unit/ctl/a-session.ts';

export interface MockMember {
  /** False: its agent does not answer. */
  answers: boolean;
  /** False: its key in etcd has expired. */
  hasKey: boolean;
  role: 'primary' | 'replica';
  state: string;
  /** Undefined: it is not streaming. */
  upstream: string | undefined;
  lagBytes: number;
  /** How often its PostgreSQL has been restarted. */
  restarts: number;
  /** Added to its key in etcd. */
  data: JsonRecord;
}

const LSN = 0x1a_3c5e_7f80;

export class MockCluster {
  readonly members: Record<'pg1' | 'pg2' | 'pg3', MockMember> = {
    pg1: mockMember(undefined),
    pg2: mockMember('pg1'),
    pg3: mockMember('pg1'),
  };
  leader: string | undefined = 'pg1';
  failover: FailoverRequest = {};
  voters = ['pg2'];
  quorum = 0;
  config: JsonRecord = { ttl: 30, loop_wait: 10, retry_timeout: 10, synchronous_mode: true };
  events: JsonRecord[] = [];
  featureEvents: JsonRecord[] = [];
  isEtcdUp = true;
  etcdSeenByMembersAt = 0;
  /** Responses by method and path, such as `GET /kornak/alerts/status`. Text is sent as it is. */
  readonly routes: Record<string, (call: ApiCall) => unknown> = {};
  readonly calls: ApiCall[] = [];
  readonly audit: string[] = [];
  readonly errors: unknown[] = [];
  readonly #rig = new OperationsRig();
  readonly store = this.#rig.store;
  readonly operations = new Operations(this.#rig.store, this.#rig.keys, PROCESS_CLOCK, {
    member: 'pg3',
    requestedBy: 'kornakctl (bob@laptop)',
  });
  #revision = 100;
  #configRevision = 1;

  source(): DashboardSource {
    return { ...sessionSource('shop', this.session()), name: 'pg3', logError: (error) => this.errors.push(error) };
  }

  session(): FakeSession {
    const base = aSession({});
    return {
      ...base,
      callApi: (call) => this.#answer(call),
      dcs: {
        ...base.dcs,
        read: async () => {
          if (!this.isEtcdUp) throw new Refusal(ETCD_DOWN);
          const records = await this.operations.list();
          return { ...this.#reading(), operations: () => records };
        },
        operations: () => this.operations,
        writeConfig: (_, config) => Promise.resolve(this.setConfig(config)),
        record: (_, text, caller) => Promise.resolve(void this.audit.push(`${caller}: ${text}`)),
      },
    };
  }

  /** Completes a switchover to pg2. */
  switchOver(): void {
    const { pg1, pg2, pg3 } = this.members;
    Object.assign(pg1, { role: 'replica', upstream: 'pg2', restarts: pg1.restarts + 1 });
    Object.assign(pg2, { role: 'primary', upstream: undefined });
    pg3.upstream &&= 'pg2';
    this.leader = 'pg2';
    this.voters = ['pg1'];
    this.failover = {};
  }

  setConfig(config: JsonRecord): void {
    this.config = config;
    this.#configRevision += 1;
  }

  #reading(): ReturnType<typeof readingOf> {
    const members = Object.entries(this.members).filter(([, { hasKey }]) => hasKey);
    const { view, ...reading } = readingOf({
      initialize: '7711251641445478941',
      config: JSON.stringify(this.config),
      failover: JSON.stringify(this.failover),
      status: JSON.stringify({ optime: LSN }),
      'kornak/events': JSON.stringify(this.events),
      ...(this.leader && { leader: this.leader }),
      ...(Boolean(this.config['synchronous_mode']) && {
        sync: JSON.stringify({
          leader: this.leader ?? 'pg1',
          sync_standby: this.voters.join(','),
          quorum: this.quorum,
        }),
      }),
      ...Object.fromEntries(
        members.map(([name, member]) => [`members/${name}`, JSON.stringify(memberKey(name, member))]),
      ),
    });
    this.#revision += 1;
    const featureEvents = [...this.featureEvents];
    return {
      ...reading,
      featureEvents: () => featureEvents,
      view: { ...view, revision: this.#revision, config: { ...view.config, revision: this.#configRevision } },
    };
  }

  async #answer(call: ApiCall): Promise<ApiReply> {
    this.calls.push(call);
    const { hostname, pathname } = new URL(call.url);
    const [name, member] = Object.entries(this.members).find(([each]) => hostname === `${each}.test`) ?? [];
    if (name === undefined || member?.answers !== true)
      return { kind: 'unreachable', why: 'connect ECONNREFUSED', isUnsent: true };
    const isStatus =
      pathname === '/patroni' || (pathname === '/primary' && name === this.leader && member.role === 'primary');
    const body = isStatus ? this.#status(name, member) : await this.routes[`${call.method} ${pathname}`]?.(call);
    if (body === undefined) return { kind: 'answered', status: 503, body: 'unavailable' };
    return {
      kind: 'answered',
      status: 200,
      body: typeof body === 'string' ? body : JSON.stringify(body),
      feature: 'mock',
    };
  }

  #status(name: string, { role, state, upstream, lagBytes, restarts, data }: MockMember): JsonRecord {
    if (state !== 'running') return { state, role };
    const standbys = Object.entries(this.members).filter(([, it]) => it.upstream === name && it.answers);
    const isSynchronous = (standby: string) =>
      Boolean(this.config['synchronous_mode']) && this.voters.includes(standby);
    return {
      state,
      role,
      timeline: 3,
      postmaster_start_time: new Date(restarts * 1000).toISOString(),
      pending_restart: data['pending_restart'],
      pending_restart_reason: data['pending_restart_reason'],
      server_version: 170_004,
      xlog:
        role === 'primary'
          ? { location: LSN }
          : { received_location: LSN - lagBytes, replayed_location: LSN - lagBytes },
      replication_state: upstream && 'streaming',
      replication: standbys.map(([standby]) => ({
        application_name: standby,
        state: 'streaming',
        sync_state: isSynchronous(standby) ? 'sync' : 'async',
      })),
      dcs_last_seen: Math.floor(this.etcdSeenByMembersAt / 1000),
      failsafe_mode_is_active: !this.isEtcdUp,
    };
  }
}

function mockMember(upstream: string | undefined): MockMember {
  const role = upstream === undefined ? 'primary' : 'replica';
  return { answers: true, hasKey: true, role, state: 'running', upstream, lagBytes: 0, restarts: 0, data: {} };
}

function memberKey(name: string, { role, state, lagBytes, data }: MockMember): JsonRecord {
  return {
    conn_url: `postgres://${name}.test:5432/postgres`,
    api_url: `http://${name}.test:8008/patroni`,
    state,
    role,
    timeline: 3,
    xlog_location: LSN - lagBytes,
    kornak: { protocol: 1, can: [] },
    ...data,
  };
}
