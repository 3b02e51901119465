// Finds out which of PgBouncer's clients a planned stop of the primary did not hold. The leader records that as events.
import { storedEventsOf } from '../../api/status/stored-event.ts';
import type { StoredEvent } from '../../core/explain/failover-chain.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import { HOLD_INCOMPLETE } from '../../core/operations/leader-change.ts';
import type { Warning } from '../../errors/problem.ts';
import type { Client } from '../client.ts';
import { tryRead } from '../read-cluster.ts';

/** Call it before the stop, and its result afterwards. It compares the events and not their times, so clocks need not agree. */
export async function watchUnheldClients(
  cluster: string,
  client: Pick<Client, 'dcs'>,
): Promise<() => Promise<readonly Warning[]>> {
  const read = async (): Promise<readonly StoredEvent[] | undefined> => {
    const reading = await tryRead(cluster, client);
    if ('why' in reading) return undefined;
    return storedEventsOf([reading.featureEvents?.() ?? []]).filter(({ kind }) => kind === HOLD_INCOMPLETE);
  };
  const before = await read();
  return async () => {
    const after = before && (await read());
    return (after ?? [])
      .filter(({ member, wallAt }) => !before?.some((old) => old.member === member && old.wallAt === wallAt))
      .map(({ text, hint }) => ({ message: `${UNHELD} ${oneLine(text)}`, ...(hint !== undefined && { hint }) }));
  };
}

/** How each warning begins. Setup recognizes it in the output of kornakctl. */
export const UNHELD = 'not all pooled clients were held:';
