// Asks a member for its role. A leader lock outlives its holder and etcd may be down, so etcd alone cannot show who is the primary.
import { connect } from 'node:net';
import { type CallApi, withPath } from '../../api/client.ts';
import { addressOf } from '../../api/status/cluster-document.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { recordFromJson, textField } from '../../core/layout/fields.ts';
import type { ClusterView, MemberData } from '../../core/model/cluster.ts';
import { silenceOf } from '../monitor/time-limits.ts';

export interface Address {
  readonly name: string;
  readonly apiUrl: string;
}

export interface Probe {
  readonly name: string;
  /** The leader of a standby cluster counts as its primary. */
  readonly isPrimary: boolean;
  /** Its PostgreSQL accepts writes, with or without the leader lock. */
  readonly isWritable: boolean;
  readonly isReachable: boolean;
  /** The request timed out, so the member may only be slow. */
  readonly isLate?: boolean;
  /** Whether the PostgreSQL of a late member answers. Undefined if it was not asked. */
  readonly doesServerAnswer?: boolean;
  /** It receives WAL from another server. */
  readonly isStreaming: boolean;
  /** The role and state, or why there was no answer. */
  readonly detail: string;
}

const PRIMARY_ROLES: ReadonlySet<string> = new Set(['primary', 'master', 'standby_leader']);

/** Never rejects. Patroni answers the same request. */
export async function probeMember({ name, apiUrl }: Address, callApi: CallApi, budgetMs: number): Promise<Probe> {
  const startMs = performance.now();
  const reply = await callApi({ method: 'GET', url: withPath(apiUrl, '/leader') ?? apiUrl, budgetMs });
  if (reply.kind !== 'answered')
    return {
      name,
      isPrimary: false,
      isWritable: false,
      isReachable: false,
      isStreaming: false,
      ...silenceOf(reply, budgetMs, startMs),
    };
  const status = recordFromJson(reply.body) ?? {};
  const [role = '', state = `HTTP ${reply.status}`] = [textField(status, 'role'), textField(status, 'state')];
  return {
    name,
    // A primary that is too busy to answer its agent has the state "unknown".
    isPrimary: reply.status === 200 && PRIMARY_ROLES.has(role) && (state === 'running' || state === 'unknown'),
    isWritable: (role === 'primary' || role === 'master') && state === 'running',
    isReachable: true,
    isStreaming: textField(status, 'replication_state') === 'streaming',
    detail: `${role} ${state}`.trim(),
  };
}

/** The protocol's GSSENCRequest. PostgreSQL answers it with one byte, without a login or a free connection. */
const ENCRYPTION_REQUEST = Buffer.from('0000000804d21630', 'hex');
const PORT_MAX = 65_535;

/** Checks the timeout of an agent against its PostgreSQL, which is what applications use. Never rejects. */
export async function withServerAnswer(probe: Probe, connUrl: string | undefined, budgetMs: number): Promise<Probe> {
  const { host, port } = addressOf(connUrl);
  if (probe.isLate !== true || host === undefined || port === undefined || port > PORT_MAX) return probe;
  const socket = connect({ host, port, signal: AbortSignal.timeout(budgetMs) });
  const doesServerAnswer = await new Promise<boolean>((resolve) => {
    socket.once('data', () => resolve(true));
    for (const event of ['error', 'close']) socket.on(event, () => resolve(false));
    socket.write(ENCRYPTION_REQUEST);
  });
  socket.destroy();
  return { ...probe, doesServerAnswer, detail: `${probe.detail}${doesServerAnswer ? '' : ', nor did its PostgreSQL'}` };
}

/** Why the leader cannot commit. Its agent reports this only after it has checked that the server is not merely slow. */
export function frozenLeader(view: ClusterView | undefined): string | undefined {
  const leader = view && leaderMember(view);
  const unfit = leader?.data.kornak?.unfit;
  if (unfit !== 'hung' && unfit !== 'stalled') return undefined;
  return `${leader?.name} holds the leader lock, but its ${unfit === 'hung' ? 'PostgreSQL hangs' : 'disk is stalled'}`;
}

interface Claim {
  readonly name: string;
  readonly data: Pick<MemberData, 'role' | 'state'>;
}

/** The leader, and every other member that accepts writes. */
export function primariesOf(probes: readonly Probe[]): readonly string[] {
  return probes.filter(({ isPrimary, isWritable }) => isPrimary || isWritable).map(({ name }) => name);
}

/** Whether a member other than `leader` reports itself as a running primary. Its key may be out of date, so it must be asked. */
export function hasOtherClaim(members: readonly Claim[], leader: string): boolean {
  return members.some(({ name, data }) => name !== leader && data.state === 'running' && PRIMARY_ROLES.has(data.role));
}
