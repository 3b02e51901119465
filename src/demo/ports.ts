import { DEMO_ERRORS } from '../errors/demo.ts';
import { LOOPBACK } from '../local/network/host.ts';
import { isPortFree, tryListen } from '../local/network/ports.ts';
import type { ProxyPorts } from '../local/proxy/proxies.ts';
import { StartError } from '../local/start-error.ts';

export interface MemberPorts {
  readonly postgres: number;
  readonly restapi: number;
}

export interface EtcdPorts {
  readonly client: number;
  readonly peer: number;
}

export interface DemoPorts {
  readonly members: readonly MemberPorts[];
  readonly etcd: readonly EtcdPorts[];
}

/** Non-default ports, to avoid conflicts with a PostgreSQL or etcd on this host. */
const BASE = { claim: 22_300, etcdClient: 22_379, etcdPeer: 22_679, postgres: 25_432, restapi: 28_008 } as const;
const PROXY_BASE = { haproxy: 25_000, pgbouncer: 26_432 } as const;
const BLOCKS_MAX = 20;
const BLOCK_PORTS = 10;
const TRIES_MAX = 200;

export interface PortRequest {
  readonly memberCount: number;
  readonly etcdCount: number;
  /** The ports of a kept cluster, which are reused if they are free. */
  readonly before?: DemoPorts | undefined;
}

/** Chooses free ports in a block that this demo reserves. Most are bound only seconds later, so another demo must not use the block. */
export async function choosePorts({
  memberCount,
  etcdCount,
  before,
}: PortRequest): Promise<DemoPorts & { readonly proxies: ProxyPorts }> {
  const offset = (await claimBlock()) * BLOCK_PORTS;
  const taken = new Set<number>();
  const take = (preferred: number | undefined, base: number): Promise<number> =>
    firstFree(preferred, base + offset, taken);
  const members: MemberPorts[] = [];
  for (let index = 0; index < memberCount; index += 1) {
    const preferred = before?.members[index];
    const postgres = await take(preferred?.postgres, BASE.postgres);
    members.push({ postgres, restapi: await take(preferred?.restapi, BASE.restapi) });
  }
  const etcd: EtcdPorts[] = [];
  for (let index = 0; index < etcdCount; index += 1) {
    const preferred = before?.etcd[index];
    const client = await take(preferred?.client, BASE.etcdClient);
    etcd.push({
      client,
      peer: preferred === undefined ? await take(undefined, BASE.etcdPeer) : await requireFree(preferred.peer),
    });
  }
  const haproxy = (): Promise<number> => take(undefined, PROXY_BASE.haproxy);
  const write = await haproxy();
  const read = await haproxy();
  const stats = await haproxy();
  return { members, etcd, proxies: { write, read, stats, pgbouncer: await take(undefined, PROXY_BASE.pgbouncer) } };
}

/** Reserves a block by listening on its marker port until this process exits. */
async function claimBlock(): Promise<number> {
  for (let block = 0; block < BLOCKS_MAX; block += 1) {
    const server = await tryListen({ port: BASE.claim + block, host: LOOPBACK });
    if (server === undefined) continue;
    server.unref();
    return block;
  }
  throw new StartError(DEMO_ERRORS.noPortBlock({ first: BASE.claim, last: BASE.claim + BLOCKS_MAX - 1 }));
}

/** etcd stores its peer URLs in its data, so a kept cluster needs the same peer ports. */
async function requireFree(port: number): Promise<number> {
  if (await isPortFree(port)) return port;
  throw new StartError(DEMO_ERRORS.peerPortInUse({ port }));
}

async function firstFree(preferred: number | undefined, base: number, taken: Set<number>): Promise<number> {
  const candidates = Array.from({ length: TRIES_MAX }, (_, index) => base + index);
  for (const port of preferred === undefined ? candidates : [preferred, ...candidates]) {
    if (taken.has(port)) continue;
    taken.add(port);
    if (await isPortFree(port)) return port;
  }
  throw new StartError(DEMO_ERRORS.noFreePort({ first: base, last: base + TRIES_MAX - 1 }));
}
