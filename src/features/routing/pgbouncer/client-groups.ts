// Finds who holds most of a PgBouncer's client connections. PostgreSQL does not see the idle ones.
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import type { ClientUsage } from '../driver.ts';
import type { ClientGroup } from '../status.ts';
import type { AdminConsole } from './console.ts';

/** Listing thousands of clients occupies PgBouncer's only thread, so that is done only near the limit, and not often. */
const FROM_PERCENT = 70;
const AGAIN_MS = 30_000;
const NAME_CHARS = 63;

export class ClientGroups {
  #last: { readonly atMs: number; readonly isFull: boolean; readonly group: ClientGroup | undefined } | undefined;

  async largest(
    admin: Pick<AdminConsole, 'query'>,
    usage: ClientUsage,
    nowMs: number,
  ): Promise<ClientGroup | undefined> {
    const { clientsUsedPercent: percent = 0, clientLimit: limit = 0 } = usage;
    const isFull = percent >= 100;
    if (percent < FROM_PERCENT) this.#last = undefined;
    else if (this.#last?.isFull !== isFull || nowMs - this.#last.atMs >= AGAIN_MS) {
      const rows = await admin.query('SHOW CLIENTS');
      // Connections that have sent no login are not listed. If they are the majority, no group is to blame.
      const areMostListed = 2 * rows.length >= (limit * percent) / 100;
      this.#last = { atMs: nowMs, isFull, group: areMostListed ? largestGroup(rows) : undefined };
    }
    return this.#last?.group;
  }
}

/**
 * From the rows of SHOW CLIENTS, which has the application's name from PgBouncer 1.18 on. Some applications have a name for each
 * process. If no name has half of the largest user's clients, the group is that user.
 */
export function largestGroup(rows: readonly JsonRecord[]): ClientGroup | undefined {
  const clients = rows.filter(({ database }) => database !== 'pgbouncer');
  const ofUser = largestBy(clients, ['user', 'database']);
  const ofApplication = largestBy(clients, ['user', 'database', 'application_name']);
  const group = 2 * ofApplication.length >= ofUser.length ? ofApplication : ofUser;
  const shared = (column: string): string | undefined => {
    const value = group[0]?.[column];
    const isShared = typeof value === 'string' && value !== '' && group.every((row) => row[column] === value);
    return isShared ? value.slice(0, NAME_CHARS) : undefined;
  };
  const user = shared('user');
  const database = shared('database');
  const address = shared('addr');
  if (user === undefined || database === undefined) return undefined;
  const application = shared('application_name');
  return { count: group.length, user, database, application, address: address === 'unix' ? undefined : address };
}

function largestBy(rows: readonly JsonRecord[], columns: readonly string[]): readonly JsonRecord[] {
  const groups = new Map<string, JsonRecord[]>();
  let largest: readonly JsonRecord[] = [];
  for (const row of rows) {
    const key = JSON.stringify(columns.map((column) => row[column]));
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    if (group.push(row) > largest.length) largest = group;
  }
  return largest;
}
