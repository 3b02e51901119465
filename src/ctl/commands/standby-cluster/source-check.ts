// Finds out whether promoting a standby cluster would leave two primaries.
import { callMember, failureDetail, listedAnswer } from '../../../client/call-member.ts';
import type { Client } from '../../../client/client.ts';
import { countField, textField } from '../../../core/layout/fields.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';

export type SourceCheck =
  | { readonly kind: 'primary'; readonly address: string }
  /** Every host is a standby or refuses connections. */
  | { readonly kind: 'stopped' }
  | { readonly kind: 'unknown'; readonly why: string };

const CALL_MS = 8_000;

/** The standby leader connects to the source, because it has the login and the network path. */
export async function checkSource(leader: Member, client: Pick<Client, 'callApi'>): Promise<SourceCheck> {
  const reply = await callMember(leader, { method: 'GET', path: '/kornak/source', budgetMs: CALL_MS }, client);
  const servers = listedAnswer(reply);
  if (servers === undefined) {
    // Patroni and older agents treat an unknown path as a health check, and return their status.
    const isOlder = reply.kind === 'answered' && reply.code === undefined && reply.status === 503;
    const detail = isOlder ? 'it runs Patroni or an older version of Kornak' : failureDetail(reply);
    return { kind: 'unknown', why: `${leader.name} could not check it: ${detail}` };
  }
  if (servers.length === 0) return { kind: 'unknown', why: 'standby_cluster names no host' };
  const primaries = servers.filter(({ state }) => state === 'primary');
  if (primaries.length > 0) return { kind: 'primary', address: primaries.map(addressOf).join(', ') };
  const reasons = servers
    .filter(({ state }) => state !== 'standby' && state !== 'stopped')
    .map((server) => `${addressOf(server)}: ${textField(server, 'reason') ?? 'unknown state'}`);
  return reasons.length === 0 ? { kind: 'stopped' } : { kind: 'unknown', why: reasons.join('; ') };
}

function addressOf(server: JsonRecord): string {
  const host = textField(server, 'host') ?? '';
  return `${host.includes(':') ? `[${host}]` : host}:${countField(server, 'port') ?? ''}`;
}
