// Measures one etcd endpoint. It only reads.
import { lateText, TIMER_SLACK_MS } from '../../../client/time-limits.ts';
import { isRecord, type JsonRecord } from '../../../core/basics/json-record.ts';
import { recordFromJson } from '../../../core/layout/fields.ts';
import type { Clock } from '../../../ports/clock.ts';
import { concernsOneMember } from '../../../store/gateway-error.ts';
import type { Reply } from '../../../store/gateway-reply.ts';
import type { Gateway } from '../../../store/gateway.ts';
import { int64From, listFrom } from '../../../store/json-record.ts';
import { prefixRange } from '../../../store/key-range.ts';
import type { EndpointHealth } from './etcd-health.ts';

export interface EndpointResult {
  readonly health: EndpointHealth;
  readonly alarms: readonly string[];
  /** etcd's member list, not decoded. Undefined if the endpoint did not provide it. */
  readonly members: readonly unknown[] | undefined;
}

type Read = Pick<EndpointHealth, 'state' | 'error' | 'latency_ms' | 'revision'>;

/** The metrics page is large, and the values taken from it change slowly. */
const METRICS_EVERY_MS = 60_000;
const METRIC =
  /^(etcd_server_quota_backend_bytes|etcd_mvcc_db_total_size\w+|etcd_debugging_mvcc_compact_revision) (\S+)$/gm;
/** A slower read is repeated, so that a new connection or a single pause does not count as latency. */
const QUICK_MS = 50;
const READS_MAX = 3;

export class EndpointCheck {
  readonly #gateway: Gateway;
  readonly #clock: Clock;
  readonly #read: JsonRecord;
  #metrics: { readonly atMs: number; readonly values: ReadonlyMap<string, number> } | undefined;

  constructor(gateway: Gateway, clock: Clock, key: string) {
    this.#gateway = gateway;
    this.#clock = clock;
    this.#read = { key: prefixRange(key).key, count_only: true };
  }

  close(): void {
    this.#gateway.line.close();
  }

  async run(endMs: number): Promise<EndpointResult> {
    const blank = { ...UNKNOWN, url: this.#gateway.name };
    const late = { state: 'unreachable', error: lateText(endMs - this.#clock.bootMs()), is_late: true } as const;
    const ifLate = () => this.#clock.bootMs() >= endMs - TIMER_SLACK_MS && late;
    const alive = await this.#gateway.isAlive(endMs);
    if (alive.kind !== 'answered')
      return { health: { ...blank, error: alive.why, ...ifLate() }, alarms: [], members: undefined };
    const [read, status, list, metrics] = await Promise.all([
      this.#fastestRead(endMs).then((first) => (first.state === 'no-quorum' ? { ...first, ...ifLate() } : first)),
      this.#gateway.call('/maintenance/status', {}, endMs).then(bodyOf),
      this.#gateway.call('/cluster/member/list', {}, endMs).then(bodyOf),
      this.#currentMetrics(endMs),
    ]);
    const header = [status['header'], list['header']].find(isRecord);
    const health = {
      ...blank,
      ...read,
      ...sizesOf(status, metrics),
      member_id: textOf(header?.['member_id']),
      version: textOf(recordFromJson(alive.body)?.['etcdserver']),
    };
    // With authentication, newer versions show their status only to root.
    const alarms =
      status['header'] === undefined && read.state === 'healthy' ? await this.#listAlarms(endMs) : status['errors'];
    const members = list['members'] === undefined ? undefined : listFrom(list['members']);
    return { health, alarms: JSON.stringify(alarms ?? []).match(/NOSPACE|CORRUPT/g) ?? [], members };
  }

  async #listAlarms(endMs: number): Promise<unknown> {
    return bodyOf(await this.#gateway.call('/maintenance/alarm', { action: 'GET' }, endMs))['alarms'];
  }

  async #fastestRead(endMs: number): Promise<Read> {
    let best = await this.#timedRead(endMs);
    for (let count = 1; count < READS_MAX && (best.latency_ms ?? 0) > QUICK_MS; count += 1) {
      const next = await this.#timedRead(endMs);
      if ((next.latency_ms ?? Infinity) < (best.latency_ms ?? 0)) best = next;
    }
    return best;
  }

  async #timedRead(endMs: number): Promise<Read> {
    const reply = await this.#gateway.call('/kv/range', this.#read, endMs);
    if (reply.kind !== 'ok') {
      const isDenied = reply.kind === 'rejected' && !concernsOneMember(reply.why);
      return { state: isDenied ? 'denied' : 'no-quorum', error: reply.why, latency_ms: null, revision: null };
    }
    const { header } = reply.body;
    return {
      state: 'healthy',
      error: null,
      latency_ms: Math.round(this.#clock.bootMs() - reply.sentAtMs),
      revision: int64From(isRecord(header) ? header['revision'] : undefined) ?? null,
    };
  }

  async #currentMetrics(endMs: number): Promise<ReadonlyMap<string, number>> {
    const atMs = this.#clock.bootMs();
    if (this.#metrics !== undefined && atMs - this.#metrics.atMs < METRICS_EVERY_MS) return this.#metrics.values;
    const page = await this.#gateway.line.exchange({ method: 'GET', path: '/metrics', body: '', headers: {} }, endMs);
    if (page.kind !== 'answered') return this.#metrics?.values ?? new Map();
    const values = new Map([...page.body.matchAll(METRIC)].map(([, name = '', value]) => [name, Number(value)]));
    this.#metrics = { atMs, values };
    return values;
  }
}

const UNKNOWN: Omit<EndpointHealth, 'url'> = {
  state: 'unreachable',
  error: null,
  member_id: null,
  version: null,
  latency_ms: null,
  size_bytes: null,
  in_use_bytes: null,
  quota_bytes: null,
  revision: null,
  compact_revision: null,
};

function sizesOf(status: JsonRecord, metrics: ReadonlyMap<string, number>): Partial<EndpointHealth> {
  const either = (field: string, metric: string): number | null =>
    int64From(status[field]) ?? metrics.get(metric) ?? null;
  const compacted = metrics.get('etcd_debugging_mvcc_compact_revision');
  return {
    size_bytes: either('dbSize', 'etcd_mvcc_db_total_size_in_bytes'),
    in_use_bytes: either('dbSizeInUse', 'etcd_mvcc_db_total_size_in_use_in_bytes'),
    quota_bytes: metrics.get('etcd_server_quota_backend_bytes') ?? int64From(status['dbSizeQuota']) ?? null,
    // etcd reports -1 before the first compaction.
    compact_revision: compacted === undefined ? null : Math.max(0, compacted),
  };
}

function bodyOf(reply: Reply): JsonRecord {
  return reply.kind === 'ok' ? reply.body : {};
}

function textOf(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}
