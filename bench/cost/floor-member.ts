// The floor of a member's idle cost: one bare Node.js process with the renewals, heartbeats and probes that Kornak's detection times
// need, at Kornak's intervals in synchronous mode. It decides nothing, has no guard, and would hang with its disk. Any error ends it.
import { closeSync, constants, openSync, statfsSync, writeSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { Client, type ClientConfig } from 'pg';
import { beatLine } from '../../src/api/peers/heartbeat-body.ts';
import { O_TMPFILE } from '../../src/postgres/disk/write-probe.ts';
import { speedUpScram } from '../../src/postgres/sql/scram.ts';
import { STATUS_QUERY } from '../../src/postgres/status/status-query.ts';

export interface FloorOrder {
  readonly isLeader: boolean;
  /** Only the synchronous standby listens to the heartbeat. */
  readonly isSynchronous: boolean;
  readonly etcdUrl: string;
  readonly heartbeatPort: number;
  readonly postgres: ClientConfig;
  readonly directories: readonly string[];
}

const order = JSON.parse(process.env['FLOOR_ORDER'] ?? '') as FloorOrder;
const { hostname, port } = new URL(order.etcdUrl);
const agent = new Agent({ keepAlive: true });
const key = Buffer.from('/floor/leader').toString('base64');
const page = Buffer.alloc(4096);

function etcd(path: string, body: unknown): Promise<Readonly<Record<string, unknown>>> {
  return new Promise((resolve, reject) => {
    request({ hostname, port, agent, method: 'POST', path: `/v3${path}` }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () => {
        if (response.statusCode === 200) resolve(JSON.parse(text) as Record<string, unknown>);
        else reject(new Error(`etcd: ${text}`));
      });
    }).end(JSON.stringify(body));
  });
}

function every(intervalMs: number, work: () => unknown): void {
  setInterval(() => void work(), intervalMs);
}

async function lead(): Promise<void> {
  const { ID } = await etcd('/lease/grant', { TTL: 30 });
  await etcd('/kv/put', { key, value: key, lease: ID });
  const ownKey = { compare: [{ key, target: 'LEASE', lease: ID }], success: [{ request_range: { key } }] };
  every(1_000, async () => {
    await etcd('/lease/keepalive', { ID });
    await etcd('/kv/txn', ownKey);
  });
  const replicas: Socket[] = [];
  const line = beatLine({ term: 1, state: 'leads', renewMs: 1_000 });
  createServer({ noDelay: true }, (socket) => replicas.push(socket)).listen(order.heartbeatPort, '127.0.0.1');
  every(250, () => replicas.map((socket) => socket.write(line)));
}

function listen(): void {
  const overdue = setTimeout(() => process.stdout.write('the heartbeat is overdue\n'), 300);
  connect(order.heartbeatPort, '127.0.0.1').on('data', () => overdue.refresh());
}

async function probe(): Promise<void> {
  for (const dir of order.directories) {
    statfsSync(dir);
    const file = openSync(dir, O_TMPFILE | constants.O_WRONLY | constants.O_DSYNC, 0o600);
    writeSync(file, page);
    closeSync(file);
  }
  const client = new Client(order.postgres);
  await client.connect();
  await client.query('SELECT 1');
  await client.end();
}

speedUpScram();
const standing = new Client(order.postgres);
await standing.connect();
const memberLease = await etcd('/lease/grant', { TTL: 30 });
if (order.isLeader) await lead();
if (order.isSynchronous) listen();
// A watch cannot show that its endpoint hangs. The leader's renewals do.
if (!order.isLeader) every(10_000, () => etcd('/kv/range', { key, count_only: true }));
every(10_000, () => etcd('/lease/keepalive', { ID: memberLease['ID'] }));
every(order.isLeader ? 1_000 : 10_000, () => standing.query({ name: 'status', text: STATUS_QUERY }));
every(2_000, probe);
process.stdout.write('ready\n');
