// A cluster in memory for the dashboard's tests: its keys in etcd, and its members' REST APIs.
import type { ApiCall, ApiReply } from '../../src/api/client.ts';
import type { JsonRecord } from '../../src/core/model/json-record.ts';
import type { Session } from '../../src/ctl/session.ts';
import { sessionSource } from '../../src/features/dashboard/cli/local-dashboard.ts';
import type { DashboardSource } from '../../src/features/dashboard/source.ts';
import { Refusal } from '../../src/system/refusal.ts';
import { aSession, ETCD_DOWN, readingOf } from '../unit/ctl/a-session.ts';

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
  voters = ['pg2'];
  quorum = 0;
  config: JsonRecord = { ttl: 30, loop_wait: 10, retry_timeout: 10, synchronous_mode: true };
  events: JsonRecord[] = [];
  isEtcdUp = true;
  etcdSeenByMembersAt = 0;
  /** Responses by method and path, such as `GET /kornak/alerts/status`. Text is sent as it is. */
  readonly routes: Record<string, (call: ApiCall) => unknown> = {};
  readonly calls: ApiCall[] = [];
  readonly audit: string[] = [];
  readonly errors: unknown[] = [];
  #revision = 100;
  #configRevision = 1;

  source(): DashboardSource {
    const base = aSession({});
    const session: Session = {
      ...base,
      callApi: (call) => this.#answer(call),
      dcs: {
        ...base.dcs,
        read: () => (this.isEtcdUp ? Promise.resolve(this.#reading()) : Promise.reject(new Refusal(ETCD_DOWN))),
        writeConfig: (_, config) => Promise.resolve(this.setConfig(config)),
        record: (_, text, caller) => Promise.resolve(void this.audit.push(`${caller}: ${text}`)),
      },
    };
    return { ...sessionSource('shop', session), name: 'pg3', logError: (error) => this.errors.push(error) };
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
    return {
      ...reading,
      view: { ...view, revision: this.#revision, config: { ...view.config, revision: this.#configRevision } },
    };
  }

  async #answer(call: ApiCall): Promise<ApiReply> {
    this.calls.push(call);
    const { hostname, pathname } = new URL(call.url);
    const [name, member] = Object.entries(this.members).find(([each]) => hostname === `${each}.test`) ?? [];
    if (name === undefined || member?.answers !== true)
      return { kind: 'unreachable', why: 'connect ECONNREFUSED', isUnsent: true };
    const body =
      pathname === '/patroni' ? this.#status(name, member) : await this.routes[`${call.method} ${pathname}`]?.(call);
    if (body === undefined) return { kind: 'answered', status: 503, body: 'unavailable' };
    return {
      kind: 'answered',
      status: 200,
      body: typeof body === 'string' ? body : JSON.stringify(body),
      feature: 'mock',
    };
  }

  #status(name: string, { role, state, upstream, lagBytes }: MockMember): JsonRecord {
    if (state !== 'running') return { state, role };
    const standbys = Object.entries(this.members).filter(([, it]) => it.upstream === name && it.answers);
    const isSynchronous = (standby: string) =>
      Boolean(this.config['synchronous_mode']) && this.voters.includes(standby);
    return {
      state,
      role,
      timeline: 3,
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
  return { answers: true, hasKey: true, role, state: 'running', upstream, lagBytes: 0, data: {} };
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
