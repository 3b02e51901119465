// What the client probe reports, and its keys in etcd.
//   prober   names the member that probes, and has a lease
//   state    the state of each endpoint, written when one changes
//   history  the outages of the last 24 hours
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';

const TIME = z.iso.datetime();

const FAILURE = z.object({
  /** The first hop that fails. `probe` means the probe's own role or database, which says nothing about applications. */
  hop: z.enum(['network', 'virtual_ip', 'tls', 'pgbouncer', 'haproxy', 'postgresql', 'standby', 'probe']),
  code: z.string(),
  message: z.string(),
  hint: z.string(),
});

const ENDPOINT = z.object({
  /** PgBouncer, HAProxy's write or read port, or the leader's own port. */
  kind: z.enum(['pool', 'write', 'read', 'direct']),
  /** The name of the host, `VIRTUAL_IP` or `LOAD_BALANCER`. */
  host: z.string(),
  address: z.string(),
  /** failing: for long enough to report. new: it has never worked, and may still be being installed. */
  state: z.enum(['ok', 'failing', 'new']),
  failure: FAILURE.optional(),
});

const OUTAGE = z.object({
  started_at: TIME,
  /** Null while it lasts. */
  ended_at: TIME.nullable(),
  cause: z.string(),
  /** The kind of the operation that caused it, such as `switchover`. */
  planned: z.string().optional(),
});

export const STORED_STATE = z.object({
  version: z.literal(1),
  written_at: TIME,
  endpoints: z.array(ENDPOINT),
  /** Commits have been failing for long enough to report. */
  commit_failure: FAILURE.optional(),
  /** The leader term at the last observation. */
  term: z.number().optional(),
  /** The prober has stopped, or cannot tell whether writes work. The history has no gap for that yet. */
  unobserved_since: TIME.optional(),
});

export const HISTORY = z.object({
  version: z.literal(1),
  /** Nothing is known about the time before. */
  since: TIME,
  /** Oldest first. */
  outages: z.array(OUTAGE),
  /** Times in which it is unknown whether writes worked. In a response, an outage includes those that touch it. */
  gaps: z.array(z.object({ started_at: TIME, ended_at: TIME })),
});

export const PROBE_STATUS = z.object({
  /** The member that probes. If none does, there are no endpoints. */
  prober: z.string().nullable(),
  endpoints: z.array(ENDPOINT),
  commit_failure: FAILURE.optional(),
  history: HISTORY.optional(),
  /** Only in the response of the member that probes. */
  last_commit: z.object({ at: TIME, latency_ms: z.number() }).optional(),
});

export const RUN_REQUEST = z.strictObject({ repair: z.boolean().default(false), probe: z.boolean().default(true) });

/** One attempt through every endpoint, made on request. */
export const PROBE_RUN = z.object({
  member: z.string(),
  repairs: z.array(z.string()),
  endpoints: z.array(ENDPOINT.extend({ latency_ms: z.number().optional() })),
  /** Absent if no commit was tried. */
  commit: z.object({ latency_ms: z.number().optional(), failure: FAILURE.optional() }).optional(),
});

export type ProbeFailure = Shape<typeof FAILURE>;
export type EndpointStatus = Shape<typeof ENDPOINT>;
export type Outage = Shape<typeof OUTAGE>;
export type StoredState = Shape<typeof STORED_STATE>;
export type ProbeHistory = Shape<typeof HISTORY>;
export type ProbeStatus = Shape<typeof PROBE_STATUS>;
export type RunRequest = z.infer<typeof RUN_REQUEST>;
export type ProbeRun = Shape<typeof PROBE_RUN>;

/** How far the stored history reaches. `probedUntilMs` is the time until which its prober is known to have run. */
export function observedUntil(state: StoredState | undefined, probedUntilMs: number): number {
  if (state?.unobserved_since !== undefined) return Date.parse(state.unobserved_since);
  return Math.max(probedUntilMs, state === undefined ? 0 : Date.parse(state.written_at));
}

export const VIRTUAL_IP = 'the virtual IP';
export const LOAD_BALANCER = 'the load balancer';

const KIND_NAMES = { pool: 'PgBouncer', write: 'the write port', read: 'the read port', direct: 'PostgreSQL' };

/** Whether an endpoint's `host` stands for all proxy hosts. */
export function isSharedAddress(host: string): boolean {
  return host === VIRTUAL_IP || host === LOAD_BALANCER;
}

export function endpointName({ kind, host, address }: Pick<EndpointStatus, 'kind' | 'host' | 'address'>): string {
  return address.includes(`${host}:`)
    ? `${KIND_NAMES[kind]} at ${address}`
    : `${KIND_NAMES[kind]} on ${host} (${address})`;
}

/**
 * The failed endpoints that leave an application with no way to write. An application uses one kind of port, on a
 * shared address or on a list of hosts, so a working port of another kind does not help it.
 */
export function blockingEndpoints(endpoints: readonly EndpointStatus[]): readonly EndpointStatus[] {
  const used = endpoints.filter(
    ({ kind, state, failure }) => kind !== 'read' && state !== 'new' && failure?.hop !== 'probe',
  );
  const groupOf = ({ kind, host }: EndpointStatus): string => `${kind} ${isSharedAddress(host) ? host : ''}`;
  const working = new Set(used.filter(({ state }) => state === 'ok').map(groupOf));
  return used.filter((endpoint) => !working.has(groupOf(endpoint)));
}

export interface SharedFailure {
  readonly failure: ProbeFailure;
  /** Empty for a commit. */
  readonly endpoints: readonly EndpointStatus[];
}

/** One entry for each kind of failure. */
export function failuresOf({
  endpoints,
  commit,
}: Pick<ProbeRun, 'commit'> & { readonly endpoints: readonly EndpointStatus[] }): readonly SharedFailure[] {
  const logins = endpoints.flatMap((endpoint) => {
    const { failure } = endpoint;
    const same = endpoints.filter((each) => each.failure?.code === failure?.code);
    return failure !== undefined && same[0] === endpoint ? [{ failure, endpoints: same }] : [];
  });
  return [...logins, ...(commit?.failure === undefined ? [] : [{ failure: commit.failure, endpoints: [] }])];
}

export function failureText({ failure, endpoints }: SharedFailure): string {
  if (endpoints.length === 0) return failure.message;
  return `${failure.message} (through ${endpoints.map(({ address }) => address).join(', ')})`;
}
