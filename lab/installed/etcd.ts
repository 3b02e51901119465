// etcd's leadership in the installed cluster, through etcd's JSON gateway and independently of the product's client.
import { until } from '../../src/local/wait.ts';
import type { InstalledNode } from './node.ts';

type EtcdNode = Pick<InstalledNode, 'name' | 'address' | 'isOn' | 'run'>;

interface EtcdStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

export async function etcdLeader<Node extends EtcdNode>(nodes: readonly Node[]): Promise<Node | undefined> {
  const running = nodes.filter(({ isOn }) => isOn);
  const all = await Promise.all(running.map(statusOf));
  return running[all.findIndex(({ header, leader }) => header.member_id === leader)];
}

export async function moveEtcdLeader(nodes: readonly EtcdNode[], to: EtcdNode): Promise<void> {
  await until(`${to.name} leads etcd`, async () => {
    const leader = await etcdLeader(nodes);
    if (leader !== undefined && leader !== to)
      await request(leader, 'maintenance/transfer-leadership', { targetID: (await statusOf(to)).header.member_id });
    return leader === to;
  });
}

/** How often a key has been written since it was created. 0 if it does not exist. */
export async function keyVersion(node: EtcdNode, key: string): Promise<number> {
  const answer = await request(node, 'kv/range', { key: Buffer.from(key).toString('base64') });
  return Number((JSON.parse(answer) as { kvs?: { version: string }[] }).kvs?.[0]?.version ?? 0);
}

async function statusOf(node: EtcdNode): Promise<EtcdStatus> {
  return JSON.parse(await request(node, 'maintenance/status', {})) as EtcdStatus;
}

function request(node: EtcdNode, path: string, body: object): Promise<string> {
  const curl = 'curl -sSf --max-time 5 --cacert ca.crt --cert etcd.crt --key etcd.key --data @-';
  const url = `https://${node.address}:2379/v3/${path}`;
  return node.run(`cd /etc/kornak/tls; ${curl} ${url}`, JSON.stringify(body));
}
