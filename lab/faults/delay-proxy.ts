// A program that runs on a host and forwards TCP connections with a delay. It reads one instruction per line on
// standard input: {"to": an address, or null for all, "delayMs": number}.
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { DelayQueue } from './delay-queue.ts';

interface Route {
  /** The local port that accepts connections. */
  readonly listen: number;
  readonly address: string;
  readonly port: number;
}

const routes = JSON.parse(process.argv[2] ?? '[]') as readonly Route[];
const delays = new Map<string, number>();
let defaultMs = 0;

const delayTo = (address: string): number => Math.max(defaultMs, delays.get(address) ?? 0);

function forward(from: Socket, to: Socket, address: string): void {
  const queue = new DelayQueue();
  const later = (act: () => void): void => queue.add(delayTo(address), act);
  from.on('data', (chunk: Buffer) => later(() => void (to.destroyed || to.write(chunk))));
  from.on('end', () => later(() => void (to.destroyed || to.end())));
  from.on('close', (hadError) => later(() => (hadError ? to.resetAndDestroy() : to.destroy())));
  from.on('error', () => undefined);
}

for (const { listen, address, port } of routes) {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    const upstream = connect({ host: address, port, allowHalfOpen: true, noDelay: true });
    forward(client, upstream, address);
    forward(upstream, client, address);
  });
  server.listen(listen, '0.0.0.0');
}

createInterface({ input: process.stdin }).on('line', (line) => {
  const { to, delayMs } = JSON.parse(line) as { to: string | null; delayMs: number };
  if (to === null) defaultMs = delayMs;
  else delays.set(to, delayMs);
});
// The parent process has exited.
process.stdin.once('close', () => process.exit(0));
process.stdout.write('ready\n');
