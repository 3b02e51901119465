// Puts the etcd member on this machine first. Unlike the others, it cannot disappear together with another machine's primary.
import { createSocket } from 'node:dgram';
import { isIP } from 'node:net';
import { hostname } from 'node:os';

export async function localFirst(endpoints: readonly string[]): Promise<readonly string[]> {
  const areLocal = await Promise.all(endpoints.map((url) => isLocal(new URL(url).hostname.replaceAll(/[[\]]/g, ''))));
  return [...endpoints.filter((_, at) => areLocal[at]), ...endpoints.filter((_, at) => !areLocal[at])];
}

/** Names are not resolved, because DNS may hang. Binding also works in a sandbox that cannot list the interfaces. */
function isLocal(host: string): Promise<boolean> {
  const family = isIP(host);
  if (family === 0) return Promise.resolve(['localhost', firstLabel(hostname())].includes(firstLabel(host)));
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  return new Promise<boolean>((resolve) => {
    socket.once('error', () => resolve(false)).bind(0, host, () => resolve(true));
  }).finally(() => socket.close());
}

function firstLabel(name: string): string {
  return name.toLowerCase().replace(/\..*/, '');
}
