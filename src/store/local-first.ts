// Puts the etcd member on this machine first. Unlike the others, it cannot disappear together with another machine's primary.
import { createSocket } from 'node:dgram';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { urlHost } from '../system/url-host.ts';

const DISCARD_PORT = 9;

export async function localFirst(endpoints: readonly string[]): Promise<readonly string[]> {
  const areLocal = await Promise.all(endpoints.map((url) => isLocal(urlHost(url))));
  return [...endpoints.filter((_, at) => areLocal[at]), ...endpoints.filter((_, at) => !areLocal[at])];
}

/**
 * Names are not resolved, because DNS may hang. Connecting a UDP socket sends nothing, but shows the route's source address.
 * That also works in a sandbox that cannot list the interfaces.
 */
function isLocal(host: string): Promise<boolean> {
  const family = isIP(host);
  if (family === 0) return Promise.resolve(['localhost', firstLabel(hostname())].includes(firstLabel(host)));
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  return new Promise<boolean>((resolve) => {
    socket.once('error', () => resolve(false));
    socket.once('connect', () => resolve([host, '127.0.0.1'].includes(socket.address().address)));
    socket.connect(DISCARD_PORT, host);
  }).finally(() => socket.close());
}

function firstLabel(name: string): string {
  return name.toLowerCase().replace(/\..*/, '');
}
