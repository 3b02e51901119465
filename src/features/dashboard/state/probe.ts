// Asks a member for its own state. This needs no etcd, and is more recent than the member's key there.
import type { CallApi } from '../../../api/client.ts';
import { peerStatusFrom } from '../../../api/peers/peer-status.ts';
import { countField, isList, recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { isRecord, type JsonRecord } from '../../../core/model/json-record.ts';
import type { PeerStatus } from '../../../core/model/observation.ts';
import { callMember } from '../../../client/call-member.ts';

export interface MemberAnswer {
  readonly name: string | undefined;
  readonly role: string;
  readonly state: string;
  readonly replicationState: string | undefined;
  readonly serverVersion: number | undefined;
  /** Undefined unless PostgreSQL answers queries. */
  readonly status: PeerStatus | undefined;
  /** `sync_state` by the name of each standby that streams from this member. */
  readonly senders: ReadonlyMap<string, string>;
  readonly isFailsafe: boolean;
  /** When etcd last answered it, by its own clock. */
  readonly etcdSeenAt: number;
  /** The job or repair in progress. */
  readonly activity: string | undefined;
}

/** Probes with the same `round` were sent at the same time. */
export type Probe = { readonly round: number } & (
  | { readonly answer: MemberAnswer; readonly why?: undefined }
  | { readonly answer?: undefined; readonly why: string }
);

const BUDGET_MS = 2_000;

export async function probe(
  callApi: CallApi,
  { name, apiUrl: url }: { readonly name: string; readonly apiUrl: string },
  round: number,
): Promise<Probe> {
  const reply = await callApi({ method: 'GET', url, budgetMs: BUDGET_MS });
  if (reply.kind !== 'answered') return { round, why: reply.why };
  const answer = answerFrom(reply.body);
  if (answer === undefined) return { round, why: `unexpected response with status ${reply.status}` };
  return (answer.name ?? name) === name ? { round, answer } : { round, why: `${answer.name} answers at its address` };
}

/** The events in a member's memory: its own, and the last ones that it read from etcd. */
export async function eventsOf(member: Member, client: { readonly callApi: CallApi }): Promise<readonly unknown[]> {
  const reply = await callMember(member, { method: 'GET', path: '/kornak/explain', budgetMs: BUDGET_MS }, client);
  const { events, cluster_events: stored } = (reply.kind === 'answered' && recordFromJson(reply.body)) || {};
  return [events, stored].filter(isList).flat();
}

function answerFrom(body: string): MemberAnswer | undefined {
  const document = recordFromJson(body) ?? {};
  const state = textField(document, 'state');
  if (state === undefined) return undefined;
  const { replication } = document;
  const streaming = (isList(replication) ? replication.filter(isRecord) : []).filter((it) => it.state === 'streaming');
  const kornak = below(document, 'kornak');
  return {
    name: textField(below(document, 'patroni'), 'name'),
    role: (textField(document, 'role') ?? 'uninitialized').replace('master', 'primary'),
    state,
    replicationState: textField(document, 'replication_state'),
    serverVersion: countField(document, 'server_version'),
    status: peerStatusFrom(body),
    senders: new Map(streaming.map((it) => [String(it.application_name), String(it.sync_state)])),
    isFailsafe: document.failsafe_mode_is_active === true,
    etcdSeenAt: (countField(document, 'dcs_last_seen') ?? 0) * 1000,
    activity: textField(below(kornak, 'job'), 'progress') ?? textField(below(kornak, 'healing'), 'why'),
  };
}

function below(record: JsonRecord, name: string): JsonRecord {
  const value = record[name];
  return isRecord(value) ? value : {};
}
