// The event stream. A browser opens at most six connections to a server, so one visible tab holds the stream and relays it to the
// others. Hidden tabs hold nothing, and cost the server nothing.
import type { Topics } from './protocol.ts';

export type Update = Partial<Topics>;

const TOPICS: readonly (keyof Topics)[] = [
  'overview',
  'timeline',
  'reports',
  'operations',
  'peers',
  'sampled',
  'heartbeat',
];
const NAME = `kornak ${location.pathname}`;
const ASK_FOR_LATEST = 'latest';
/** Three heartbeats. */
export const SILENCE_MS = 6_000;
const RETRY_MS = 1_500;

/** Calls `onUpdate` for every event until `signal` is aborted. */
export function follow(onUpdate: (update: Update) => void, signal: AbortSignal): void {
  const channel = new BroadcastChannel(NAME);
  const send = channel.postMessage.bind(channel);
  let held: Update | undefined;
  channel.addEventListener('message', ({ data }: MessageEvent<Update | typeof ASK_FOR_LATEST>) => {
    if (data !== ASK_FOR_LATEST) onUpdate(data);
    else if (held !== undefined) send(held);
  });
  send(ASK_FOR_LATEST);
  signal.addEventListener('abort', () => channel.close());

  const hold = async (): Promise<void> => {
    while (!signal.aborted) {
      await readStream(signal, (update) => {
        held = { ...held, ...update };
        onUpdate(update);
        send(update);
      });
      held = undefined;
      if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  };
  // Locks exist only on HTTPS and localhost. The request rejects if it is aborted while it waits.
  if (isSecureContext) navigator.locks.request(NAME, { signal }, hold).catch(() => undefined);
  else void hold();
}

/** Resolves when the stream fails or falls silent. EventSource by itself retries neither an error status nor a dead connection. */
function readStream(signal: AbortSignal, onUpdate: (update: Update) => void): Promise<void> {
  return new Promise((resolve) => {
    const source = new EventSource('api/stream');
    let watchdog = setTimeout(end, SILENCE_MS);
    function end(): void {
      clearTimeout(watchdog);
      signal.removeEventListener('abort', end);
      source.close();
      resolve();
    }
    signal.addEventListener('abort', end);
    source.addEventListener('error', end);
    for (const name of TOPICS)
      source.addEventListener(name, ({ data }: MessageEvent<string>) => {
        clearTimeout(watchdog);
        watchdog = setTimeout(end, SILENCE_MS);
        onUpdate({ [name]: JSON.parse(data) as unknown });
      });
  });
}
