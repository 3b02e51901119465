// Keeps the etcd endpoints in step with etcd's membership, so that an agent survives the replacement of etcd members.
import { setTimeout as sleep } from 'node:timers/promises';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { isListed, withMembers } from '../store/discovery.ts';
import { type EtcdAccess, etcdOptionsOf } from '../store/etcd-access.ts';
import type { EtcdStore } from '../store/etcd-store.ts';
import { systemAuthorities } from '../system/trust-store.ts';
import { logProblem } from './log/log-problem.ts';

const LIST_EVERY_MS = 30_000;
/** While the membership is unchanged, SRV records and configured endpoints are checked only in every tenth round. */
const ROUNDS_PER_REVIEW = 10;
const BUDGET = { budgetMs: 3_000 };

export interface MemberFollowing {
  readonly store: EtcdStore;
  /** `isFixed`: the endpoints are proxies, and no others may be used. */
  readonly etcd: EtcdAccess & { readonly isFixed: boolean };
  readonly clock: Clock;
  readonly log: Log;
  readonly isOver: () => boolean;
  readonly everyMs?: number;
}

/** Reads etcd's member list at once and then periodically, until `isOver`. */
export async function followMembers(following: MemberFollowing): Promise<void> {
  const { store, etcd, isOver, everyMs = LIST_EVERY_MS } = following;
  let members: unknown;
  /** Which member each configured endpoint last led to. An outage does not change that, but a new membership may. */
  const memberIds = new Map<string, unknown>();
  for (let round = 0; !etcd.isFixed && !isOver(); round += 1) {
    const listed = await store.members(BUDGET);
    const isChanged = listed !== undefined && JSON.stringify(listed) !== JSON.stringify(members);
    if (isChanged) memberIds.clear();
    // Without an answer the last list stays in use, and SRV records may name new members.
    members = listed ?? members;
    if (isChanged || listed === undefined || round % ROUNDS_PER_REVIEW === 0)
      await chooseEndpoints(following, members, memberIds);
    await sleep(everyMs, undefined, { ref: false });
  }
}

/** Updates `memberIds` and the endpoints of the etcd client. */
async function chooseEndpoints(
  { store, etcd, clock, log }: MemberFollowing,
  members: unknown,
  memberIds: Map<string, unknown>,
): Promise<void> {
  const { endpoints: configured } = await etcdOptionsOf(etcd, clock, systemAuthorities);
  const identify = async (endpoint: string): Promise<void> => {
    const id = await store.memberIdAt(endpoint, BUDGET);
    // A member still answers for a moment after its removal.
    if (id !== undefined && isListed(members, id)) memberIds.set(endpoint, id);
  };
  if (members !== undefined) await Promise.all(configured.map(identify));
  const endpoints = withMembers(
    configured,
    members,
    configured.map((endpoint) => memberIds.get(endpoint)),
  );
  store.useEndpoints(endpoints);
  const discovered = endpoints.slice(configured.length);
  if (memberIds.size === 0 && discovered.length > 0)
    logProblem(log, 'WARNING', AGENT_ERRORS.etcdEndpointsOutdated({ endpoints: discovered.join(', ') }));
}
