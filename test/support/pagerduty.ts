// A local stand-in for PagerDuty's Events API v2, with its documented limits and its rules for opening and resolving incidents.
import { z } from 'zod';
import { type HttpReceiver, startHttpReceiver } from './receivers.ts';

export const ROUTING_KEY = '0123456789abcdef0123456789abcdef';

const PAYLOAD = z.looseObject({
  summary: z.string().min(1).max(1_024),
  source: z.string().min(1),
  severity: z.enum(['critical', 'error', 'warning', 'info']),
  timestamp: z.iso.datetime().optional(),
});
const KEYS = z.object({ routing_key: z.literal(ROUTING_KEY), dedup_key: z.string().max(255) });
const EVENT = z.union([
  KEYS.extend({ event_action: z.literal('trigger'), payload: PAYLOAD }),
  KEYS.extend({ event_action: z.literal('resolve') }),
]);

interface PagerDuty {
  readonly url: string;
  readonly receiver: HttpReceiver;
  readonly incidents: { key: string; payload: z.infer<typeof PAYLOAD>; triggers: number; isOpen: boolean }[];
  /** What happens to the next requests: a status refuses one, and `silence` takes it without an answer. */
  readonly faults: (number | 'silence' | 'none')[];
}

export async function startPagerDuty(): Promise<PagerDuty> {
  const receiver = await startHttpReceiver();
  const service: PagerDuty = { url: `${receiver.url}/v2/enqueue`, receiver, incidents: [], faults: [] };
  receiver.respond = (response, { body }) => {
    const fault = service.faults.shift();
    if (typeof fault === 'number') return void response.writeHead(fault).end();
    const event = EVENT.safeParse(body).data;
    if (event === undefined)
      return void response
        .writeHead(400)
        .end(JSON.stringify({ status: 'invalid event', errors: [body['routing_key']] }));
    const open = service.incidents.find(({ key, isOpen }) => isOpen && key === event.dedup_key);
    if (open !== undefined && event.event_action === 'resolve') open.isOpen = false;
    else if (open !== undefined) open.triggers += 1;
    else if (event.event_action === 'trigger')
      service.incidents.push({ key: event.dedup_key, payload: event.payload, triggers: 1, isOpen: true });
    return fault === 'silence' ? undefined : void response.writeHead(202).end(JSON.stringify({ status: 'success' }));
  };
  return service;
}
