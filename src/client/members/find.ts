// Finds the members of a cluster in etcd or, while etcd is down, by asking the members whose address is known.
import { setTimeout as sleep } from 'node:timers/promises';
import { withPath } from '../../api/client.ts';
import type { Member } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { callAgent } from '../call-agent.ts';
import { documentOf } from '../call-member.ts';
import { noSuchCluster, tryRead } from '../read-cluster.ts';
import type { ClusterReading, Client, DcsReader } from '../client.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { Refusal } from '../../system/refusal.ts';
import { lateText, orAfter } from '../time-limits.ts';
import { isLeaderRole } from './roles.ts';
import { memberStatusFrom } from './status.ts';

export type Access = Pick<Client, 'callApi' | 'ownApiUrl'> & { readonly dcs: DcsReader };

export interface FoundMembers {
  readonly cluster: string;
  readonly members: readonly Member[];
  /** The holder of the leader lock. Without etcd, the last one that a member saw. */
  readonly leader: string | undefined;
  /** Undefined if etcd did not answer. `etcdError` then has the reason. */
  readonly reading: ClusterReading | undefined;
  readonly etcdError: string | undefined;
  /** False if the cluster may have more members. */
  readonly isComplete: boolean;
}

interface Known {
  readonly urls: readonly (readonly [name: string, apiUrl: string])[];
  readonly leader?: string | undefined;
  readonly isComplete?: boolean;
}

const ETCD_MS = 2_500;
/** The members are asked only if etcd takes longer than this. */
const HEAD_START_MS = 500;

/** Takes `limitMs` at most. `apiUrls` are members that the operator named. Throws Refusal if etcd has no such cluster. */
export async function findMembers(
  cluster: string,
  access: Access,
  apiUrls: readonly string[],
  limitMs = ETCD_MS,
): Promise<FoundMembers> {
  const fromEtcd = orAfter(tryRead(cluster, access), limitMs, { why: `etcd ${lateText(limitMs)}` });
  const headStartMs = Math.min(HEAD_START_MS, limitMs / 2);
  const early = await Promise.race([fromEtcd, sleep(headStartMs, undefined, { ref: false })]);
  const seeds = early !== undefined && 'view' in early ? [] : [access.ownApiUrl ?? [], apiUrls].flat();
  const fromMembers = Promise.all(seeds.map((url) => knownTo(url, cluster, access, limitMs - headStartMs)));
  const reading = await fromEtcd;
  if ('view' in reading) {
    if (reading.isAbsent === true) throw new Refusal(await noSuchCluster(cluster, access));
    const { members, leader } = reading.view;
    return { cluster, members, leader: leader?.name, reading, etcdError: undefined, isComplete: true };
  }
  const known = await fromMembers;
  return {
    cluster,
    members: membersOf(known),
    leader: known.find(({ leader }) => leader !== undefined)?.leader,
    reading: undefined,
    etcdError: reading.why,
    isComplete: known.some(({ isComplete }) => isComplete),
  };
}

/** Throws Refusal if no member is known. */
export function requireMembers({ cluster, members, etcdError }: FoundMembers): readonly Member[] {
  if (members.length > 0) return members;
  throw new Refusal(MONITOR_ERRORS.noMemberFound({ cluster, detail: etcdError ?? 'no agent is running' }));
}

/** Throws Refusal if there is no such member. */
export function memberNamed(found: FoundMembers, name: string): Member {
  const members = requireMembers(found);
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member;
  const names = members.map((each) => each.name).join(', ');
  throw new Refusal(MONITOR_ERRORS.noSuchMember({ cluster: found.cluster, member: name, members: names }));
}

/** Patroni names the other members only in failsafe mode. */
async function knownTo(apiUrl: string, cluster: string, { callApi }: Access, budgetMs: number): Promise<Known> {
  const get = async (path: string): Promise<JsonRecord> =>
    documentOf(await callApi({ method: 'GET', url: withPath(apiUrl, path) ?? '', budgetMs }));
  const [status, { body: explanation }, failsafe] = await Promise.all([
    get('/patroni').then(memberStatusFrom),
    callAgent({ callApi }, apiUrl, 'GET /kornak/explain', { budgetMs }),
    get('/failsafe'),
  ]);
  if (status?.scope !== cluster) return { urls: [] };
  const { members = {}, leader: lastLeader } = explanation?.last_known ?? {};
  const others = [...urlsIn(members), ...urlsIn(failsafe)];
  const own = withPath(apiUrl, '/patroni') ?? apiUrl;
  const name = status.name ?? others.find(([, url]) => url === own)?.[0] ?? new URL(own).host;
  const leader = lastLeader ?? (isLeaderRole(status.role) ? name : undefined);
  return { urls: [...others, [name, own]], leader, isComplete: others.length > 0 };
}

function urlsIn(record: JsonRecord): Known['urls'] {
  return Object.entries(record).flatMap(([name, url]) =>
    typeof url === 'string' && /^https?:/.test(url) ? [[name, url] as const] : [],
  );
}

/** One member for each name and address. Names that a list gave come first, because a member may not report its own. */
function membersOf(known: readonly Known[]): readonly Member[] {
  const urls = known.toSorted((a, b) => b.urls.length - a.urls.length).flatMap((each) => each.urls);
  return urls
    .filter(([name, url], index) => urls.findIndex((other) => other[0] === name || other[1] === url) === index)
    .map(([name, apiUrl]) => memberAt(name, apiUrl))
    .toSorted((a, b) => a.name.localeCompare(b.name));
}

/** A member of which only the address is known. */
export function memberAt(name: string, apiUrl: string): Member {
  const data = { apiUrl, connUrl: undefined, state: 'unknown', role: 'unknown', version: undefined };
  return { name, data, leaseId: undefined, modRevision: 0 };
}
