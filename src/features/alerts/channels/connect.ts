// Connects to a receiver whose name may have several addresses.
import dns, { type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

/** The head start of each address over the next one. */
const STAGGER_MS = 250;

/**
 * Tries the addresses in parallel, and returns the first connection. Node.js gives up on an address when it tries the next one,
 * so it may never reach a distant receiver. `signal` ends the attempts, and later the connection.
 */
export async function connectTo(host: string, port: number, signal: AbortSignal): Promise<Socket> {
  // Unlike `dns.promises`, this function uses the remembered names.
  const addresses = await promisify(dns.lookup)(host, { all: true });
  const sockets: Socket[] = [];
  let isDecided = false;
  const tryAddress = async ({ address }: LookupAddress, index: number): Promise<Socket> => {
    await sleep(index * STAGGER_MS);
    if (isDecided || signal.aborted) throw new Error(`${address} was not tried`);
    // An error is reported by `once`, or by whatever uses the connection.
    const socket = connect({ host: address, port }).on('error', () => undefined);
    sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  };
  signal.addEventListener('abort', () => sockets.forEach((socket) => socket.destroy(signal.reason as Error)));
  const winner = await Promise.any(alternating(addresses).map(tryAddress));
  isDecided = true;
  for (const socket of sockets) if (socket !== winner) socket.destroy();
  return winner;
}

/** Lets IPv4 and IPv6 take turns, because all addresses of one family often fail together. */
function alternating(addresses: readonly LookupAddress[]): readonly LookupAddress[] {
  const rankOf = (one: LookupAddress): number => addresses.filter(({ family }) => family === one.family).indexOf(one);
  return addresses.toSorted((a, b) => rankOf(a) - rankOf(b));
}
