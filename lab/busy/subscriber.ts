// A PostgreSQL server outside the cluster that subscribes to pgbench_history, through a permanent logical slot.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { escapeLiteral } from 'pg';
import { Member } from '../../src/local/cluster/member.ts';
import { LOOPBACK } from '../../src/local/network/host.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { primaryUrl } from '../writer/pgbench.ts';

/** The name of the role, the publication, the slot and the subscription. */
export const SUBSCRIBER = 'subscriber';
const SLOT_MS = 90_000;

/** Starts an empty server of the primary's version. It has no agent. End it with `abort`. */
export async function startSubscriber(cluster: Cluster, primary: Member): Promise<Member> {
  const [row] = await primary.sql("select setting from pg_config where name = 'BINDIR'");
  const program = (name: string): readonly string[] => [...AS_POSTGRES, join(String(row?.['setting']), name)];
  const dir = join(cluster.dir, SUBSCRIBER);
  const dataDir = join(dir, 'data');
  await mkdir(dir, { mode: 0o755 });
  giveTo(findServerOwner(), dir);
  await runChecked([...program('initdb'), '--no-sync', '--auth=trust', '--username=postgres', dataDir]);
  const [port = 0] = await freePorts(1);
  const settings = Object.entries({
    port,
    listen_addresses: LOOPBACK,
    unix_socket_directories: dir,
    shared_buffers: '16MB',
    dynamic_shared_memory_type: 'mmap',
    fsync: 'off',
    wal_retrieve_retry_interval: '1s',
  }).map(([name, value]) => `--${name}=${value}`);
  const command = (): readonly string[] => [...program('postgres'), '-D', dataDir, ...settings];
  const server = new Member({ name: SUBSCRIBER, dir, dataDir, port, apiPort: 0, command });
  server.start();
  return server;
}

/** Resolves when every member has the slot. The replicas restart to load it. */
export async function subscribe(subscriber: Member, cluster: Cluster, primary: Member): Promise<void> {
  // A slot cannot decode changes from before its publication existed.
  await primary.sql(
    `create role ${SUBSCRIBER} login replication; create publication ${SUBSCRIBER} for table pgbench_history`,
  );
  const slots = { [SUBSCRIBER]: { type: 'logical', database: 'postgres', plugin: 'pgoutput' } };
  const { status, text } = await primary.api('/config', { method: 'PATCH', body: { slots } });
  if (status !== 200) throw new Error(`PATCH /config: ${status} ${text}`);
  await slotIsEverywhere(cluster);
  await until('the subscriber accepts connections', () => subscriber.sql('select'));
  await subscriber.sql(
    'create table pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22))',
  );
  await subscriber.sql(`create subscription ${SUBSCRIBER} connection ${escapeLiteral(primaryUrl(cluster, SUBSCRIBER))}
    publication ${SUBSCRIBER} with (create_slot = false, copy_data = false)`);
}

export async function slotIsEverywhere({ members }: Cluster): Promise<void> {
  const query = 'select from pg_replication_slots where slot_name = $1';
  for (const member of members) {
    const hasSlot = async (): Promise<boolean> => (await member.sql(query, [SUBSCRIBER])).length > 0;
    await until(`${member.name} has the subscriber's slot`, hasSlot, SLOT_MS);
  }
}
