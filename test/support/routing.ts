// Proxies and their clients, tied to the life of a test.
import { onTestFinished } from 'vitest';
import { proxiesFor, ProxyClients } from '../../lab/proxy/cluster-proxies.ts';
import type { Proxies } from '../../src/local/proxy/proxies.ts';
import { missingProxies } from '../../src/local/proxy/proxy-program.ts';
import { newClient, type SqlTarget } from '../../src/local/writer/session.ts';
import type { TestCluster, TestMember } from './kornak-cluster.ts';

export const NEEDS_PROXIES = [missingProxies().length > 0, `not installed: ${missingProxies().join(', ')}`] as const;

/** Nothing is started yet. */
export async function ownProxies(cluster: TestCluster, options?: Parameters<typeof proxiesFor>[1]): Promise<Proxies> {
  const proxies = await proxiesFor(cluster, options);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(proxies.router.log(), proxies.pgbouncer.log().slice(-3_000));
    await proxies.stop();
  });
  return proxies;
}

export async function startClients(cluster: TestCluster, target: SqlTarget): Promise<ProxyClients> {
  const clients = await ProxyClients.start(cluster, target);
  onTestFinished(() => clients.stop());
  return clients;
}

/** The member that a new connection through this port reaches. */
export async function memberBehind(cluster: TestCluster, target: SqlTarget): Promise<string | undefined> {
  const client = newClient(target, { query_timeout: 10_000, connectionTimeoutMillis: 10_000 });
  try {
    await client.connect();
    const { rows } = await client.query<{ port: number }>('select inet_server_port() as port');
    return cluster.members.find(({ port }) => port === rows[0]?.port)?.name;
  } finally {
    await client.end();
  }
}

/** Returns the new primary once every member follows it. */
export async function switchOver(cluster: TestCluster): Promise<TestMember> {
  const leader = await cluster.healthy();
  const { status, text } = await leader.api('/switchover', { method: 'POST', body: { leader: leader.name } });
  if (status !== 200) throw new Error(`the switchover failed: ${status} ${text}`);
  await cluster.primary(60_000, leader);
  return cluster.healthy();
}
