// Tests whether a port accepts connections, or is free.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type ListenOptions } from 'node:net';
import { afterReading } from './after-reading.ts';

/** `silent`: the time ran out without any answer. */
export type ConnectResult =
  | { readonly kind: 'accepted' | 'silent' }
  | { readonly kind: 'failed'; readonly error: NodeJS.ErrnoException };

/** Tries a TCP handshake, and sends no data. */
export async function tryConnecting(host: string, port: number, limitMs: number): Promise<ConnectResult> {
  const socket = connect({ host, port });
  const limit = new AbortController();
  const cancel = afterReading(limitMs, () => limit.abort());
  try {
    await once(socket, 'connect', { signal: limit.signal });
    return { kind: 'accepted' };
  } catch (error) {
    return limit.signal.aborted ? { kind: 'silent' } : { kind: 'failed', error: error as NodeJS.ErrnoException };
  } finally {
    cancel();
    socket.destroy();
  }
}

/** Listens for a moment, and returns the port. For port 0, the kernel chooses one. Rejects with the system's error. */
export async function bindBriefly(where: ListenOptions): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(where);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
