// Reads etcd directly through its JSON gateway, independently of the product's own client.
import type { EtcdCluster } from '../../src/local/etcd/etcd-cluster.ts';
import type { EtcdMember } from '../../src/local/etcd/etcd-member.ts';
import { changesOf, type KeyChange } from './key-history.ts';

export interface EtcdKey {
  readonly key: string;
  readonly value: string;
  /** The revision of the last change. */
  readonly revision: number;
}

interface RangeResponse {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly { readonly key: string; readonly value?: string; readonly mod_revision: string }[];
}

interface StatusResponse {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
  readonly raftTerm?: string;
}

interface MemberStatus {
  readonly member: EtcdMember;
  readonly id: string;
  readonly isLeader: boolean;
  readonly term: number;
}

const HISTORY_READ_MS = 1_500;
const encode = (text: string): string => Buffer.from(text).toString('base64');
const decode = (text: string): string => Buffer.from(text, 'base64').toString();

export async function readKey(etcd: EtcdCluster, key: string): Promise<EtcdKey | undefined> {
  return keysOf(await range(etcd, { key: encode(key) }))[0];
}

/** Every key that starts with a slash. */
export async function readAllKeys(etcd: EtcdCluster): Promise<readonly EtcdKey[]> {
  return keysOf(await range(etcd, { key: encode('/'), range_end: encode('0') }));
}

export async function currentRevision(etcd: EtcdCluster): Promise<number> {
  return Number((await range(etcd, { key: encode('/') })).header.revision);
}

/** The changes of a key since a revision, oldest first. */
export async function keyHistory(etcd: EtcdCluster, key: string, revision: number): Promise<readonly KeyChange[]> {
  const request = { create_request: { key: encode(key), start_revision: revision } };
  for (const member of etcd.members) {
    const text = await member.stream('watch', request, HISTORY_READ_MS);
    if (text !== '') return changesOf(text);
  }
  throw new Error('no etcd member responds');
}

/** The Raft term, which grows with every election. 0 if no member responds. */
export async function raftTerm(etcd: EtcdCluster): Promise<number> {
  return Math.max(0, ...(await statuses(etcd)).map(({ term }) => term));
}

export async function raftLeader(etcd: EtcdCluster): Promise<EtcdMember | undefined> {
  return (await statuses(etcd)).find(({ isLeader }) => isLeader)?.member;
}

/** Asks the Raft leader to hand over to another member. Returns whether it did. */
export async function moveRaftLeader(etcd: EtcdCluster, to?: EtcdMember): Promise<boolean> {
  const all = await statuses(etcd);
  const leader = all.find(({ isLeader }) => isLeader);
  const follower = all.find(({ isLeader, member }) => !isLeader && member === (to ?? member));
  if (leader === undefined || follower === undefined) return false;
  return (await leader.member.request('maintenance/transfer-leadership', { targetID: follower.id })) !== undefined;
}

async function range(etcd: EtcdCluster, request: object): Promise<RangeResponse> {
  for (const member of etcd.members) {
    const response = await member.request<RangeResponse>('kv/range', request);
    if (response !== undefined) return response;
  }
  throw new Error('no etcd member responds');
}

function keysOf({ kvs = [] }: RangeResponse): readonly EtcdKey[] {
  return kvs.map((kv) => ({ key: decode(kv.key), value: decode(kv.value ?? ''), revision: Number(kv.mod_revision) }));
}

async function statuses(etcd: EtcdCluster): Promise<readonly MemberStatus[]> {
  const all = etcd.members.map(async (member): Promise<readonly MemberStatus[]> => {
    const status = await member.request<StatusResponse>('maintenance/status', {});
    if (status === undefined) return [];
    const id = status.header.member_id;
    return [{ member, id, isLeader: id === status.leader, term: Number(status.raftTerm ?? 0) }];
  });
  return (await Promise.all(all)).flat();
}
