// Finds out whether promoting a standby cluster would leave two primaries.
import type { Received } from '../../../api/agent-api.ts';
import { callAgent } from '../../../client/call-agent.ts';
import { failureDetail } from '../../../client/call-member.ts';
import type { Client } from '../../../client/client.ts';
import { withBrackets } from '../../../core/basics/host-brackets.ts';
import type { Member } from '../../../core/model/cluster.ts';

export type SourceCheck =
  | { readonly kind: 'primary'; readonly address: string }
  /** Every host is a standby or refuses connections. */
  | { readonly kind: 'stopped' }
  | { readonly kind: 'unknown'; readonly why: string };

const CALL_MS = 8_000;

/** The standby leader connects to the source, because it has the login and the network path. */
export async function checkSource(leader: Member, client: Pick<Client, 'callApi'>): Promise<SourceCheck> {
  const { reply, body: servers } = await callAgent(client, leader, 'GET /kornak/source', { budgetMs: CALL_MS });
  if (servers === undefined) {
    // Patroni treats an unknown path as a health check, and returns its status.
    const isPatroni = reply.kind === 'answered' && reply.code === undefined && reply.status === 503;
    const detail = isPatroni ? 'it runs Patroni' : failureDetail(reply);
    return { kind: 'unknown', why: `${leader.name} could not check it: ${detail}` };
  }
  if (servers.length === 0) return { kind: 'unknown', why: 'standby_cluster names no host' };
  const primaries = servers.filter(({ state }) => state === 'primary');
  if (primaries.length > 0) return { kind: 'primary', address: primaries.map(addressOf).join(', ') };
  const reasons = servers
    .filter(({ state }) => state !== 'standby' && state !== 'stopped')
    .map((server) => `${addressOf(server)}: ${server.reason ?? 'unknown state'}`);
  return reasons.length === 0 ? { kind: 'stopped' } : { kind: 'unknown', why: reasons.join('; ') };
}

function addressOf({ host = '', port }: Received<'GET /kornak/source'>[number]): string {
  return `${withBrackets(host)}:${port ?? ''}`;
}
