// Reserves ports for servers that start later or restart. A port chosen by the kernel could be reused in the meantime.
import { createServer, type ListenOptions, type Server } from 'node:net';
import { LOOPBACK } from './host.ts';

/** The blocks lie below the kernel's ephemeral port range, and below the demo's fixed ports, which are taken without this lock. */
const FIRST_PORT = 11_000;
const BLOCKS = 110;
const BLOCK_SIZE = 100;
const TRIES_MAX = 1_000;
const reserved: number[] = [];

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries += 1) {
    if (tries > TRIES_MAX) throw new Error('no free ports are left');
    const port = reserved.shift();
    if (port === undefined) await reserveBlock();
    else if (await isPortFree(port)) ports.push(port);
  }
  return ports;
}

export async function isPortFree(port: number): Promise<boolean> {
  const server = await tryListen({ port, host: LOOPBACK });
  return server !== undefined && new Promise((resolve) => server.close(() => resolve(true)));
}

/** Takes a machine-wide lock, which is held until the server is closed or this process exits. */
export async function tryLock(name: string): Promise<Server | undefined> {
  return (await tryListen({ path: `\0kornak-test-${name}` }))?.unref();
}

/** Returns undefined if the address is in use. */
export function tryListen(where: ListenOptions): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', () => resolve(undefined));
    server.listen({ ...where, exclusive: true }, () => resolve(server));
  });
}

async function reserveBlock(): Promise<void> {
  const first = FIRST_PORT + BLOCK_SIZE * Math.floor(Math.random() * BLOCKS);
  if ((await tryLock(`ports-${first}`)) === undefined) return;
  reserved.push(...Array.from({ length: BLOCK_SIZE }, (_, index) => first + index));
}
