// Asks every registered PgBouncer to replace its server connections, which drops the session state that clients left in them.
import { randomUUID } from 'node:crypto';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import type { FeatureContext } from '../feature.ts';
import { proxyName, registeredProxies, VERSION } from './records.ts';
import type { ProxyStatus } from './status.ts';

const ANSWER_MS = 8_000;
const POLL_MS = 50;

/** Returns the names of the proxies. Throws KornakError unless each of them has confirmed. */
export async function reconnectPools({ keys, clock, signal }: FeatureContext<'routing'>): Promise<string[]> {
  const id = randomUUID();
  const pools = (): readonly ProxyStatus[] => registeredProxies(keys).filter(({ kind }) => kind === 'pgbouncer');
  const silent = (): readonly ProxyStatus[] => pools().filter(({ reconnects }) => reconnects?.includes(id) !== true);
  if (pools().length === 0) throw new KornakError(ROUTING_ERRORS.noPools());
  const request = await keys.hold(`reconnects/${id}`, { version: VERSION, id });
  try {
    const isAnswered = (): true | undefined => silent().every(({ state }) => state === 'offline') || undefined;
    await poll(isAnswered, POLL_MS, deadlineIn(clock, ANSWER_MS, signal));
    if (silent().length === 0) return pools().map(proxyName);
    const counts = { done: pools().length - silent().length, total: pools().length };
    throw new KornakError(ROUTING_ERRORS.notReconnected({ ...counts, proxies: silent().map(proxyName).join(', ') }));
  } finally {
    await request?.release();
  }
}
