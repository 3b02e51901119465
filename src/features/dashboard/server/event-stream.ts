// Server-sent events.
import type { Context } from 'hono';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import type { Dashboard } from '../dashboard.ts';
import { respondDirectly } from './direct-response.ts';
import { type Env, refuse } from './guards.ts';

const STREAMS_MAX = 200;
/** A client that has not read this much is disconnected. It gets the latest values when it reconnects. */
const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;
const RECONNECT = Buffer.from('retry: 1000\n\n');

/** The returned function answers a request with a stream, which ends when `isAllowed` becomes false. */
export function eventStreams(dashboard: Dashboard): (context: Context<Env>, isAllowed: () => boolean) => Response {
  let open = 0;
  return (context, isAllowed) => {
    const { incoming, outgoing } = context.env;
    if (incoming.method === 'HEAD') return context.body(null);
    if (open >= STREAMS_MAX) return refuse(context, 503, DASHBOARD_ERRORS.tooManyStreams({ count: STREAMS_MAX }));
    return respondDirectly(context, { 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' }, () => {
      if (outgoing.closed) return;
      outgoing.write(RECONNECT);
      const leave = dashboard.watch((frame) => {
        if (!isAllowed() || outgoing.writableLength >= BACKLOG_BYTES_MAX) outgoing.destroy();
        else if (!outgoing.destroyed) outgoing.write(frame);
      });
      open += 1;
      outgoing.once('close', () => {
        open -= 1;
        leave();
      });
    });
  };
}
