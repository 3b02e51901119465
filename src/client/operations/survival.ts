// What a change of primary would not preserve. These are warnings: a failed check never stops an operation.
import { z } from 'zod';
import { namesText } from '../../core/basics/first-few.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { slotsAtRisk } from '../../core/model/slot-risks.ts';
import { sizeText } from '../../core/model/units.ts';
import type { Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client } from '../client.ts';
import { endpointsOf, type Shape } from '../endpoint.ts';
import { callFeature, isUnsupported } from '../feature-client.ts';

export const UNLOGGED_TABLES = z
  .object({
    /** The unlogged tables whose file is not empty. */
    count: z.number(),
    largest: z.array(z.object({ database: z.string(), name: z.string(), bytes: z.number() })),
    /** The databases that could not be read in time. */
    unchecked: z.array(z.string()),
  })
  .meta({ id: 'UnloggedTables' });
export type UnloggedTables = Shape<typeof UNLOGGED_TABLES>;

export const READ_UNLOGGED = endpointsOf('monitor').endpoint('GET', '/unlogged', UNLOGGED_TABLES);

export const UNLOGGED_HINT = 'run ALTER TABLE ... SET LOGGED for each table whose rows you need';
export const NAMED_MAX = 5;
const REQUEST_MS = 8_000;

/** Without a candidate, it covers every member that might take over. */
export async function survivalWarnings(
  view: ClusterView,
  client: Pick<Client, 'callApi'>,
  candidate?: string,
): Promise<readonly Warning[]> {
  const slots = slotsAtRisk(view, candidate === undefined ? undefined : [candidate]);
  return [...(await unloggedWarnings(view, client)), ...slots.map(({ message, hint }) => ({ message, hint }))];
}

async function unloggedWarnings(view: ClusterView, client: Pick<Client, 'callApi'>): Promise<readonly Warning[]> {
  const leader = leaderMember(view);
  if (leader?.data.kornak === undefined || leader.data.role === 'standby_leader') return [];
  const unknown = (where: string): Warning => ({
    message: `could not look for unlogged tables, which a change of primary empties, ${where}`,
  });
  // Leaving a sick primary must not wait for its answer.
  if (leader.data.kornak.unfit !== undefined) return [unknown(`because ${leader.name} is unhealthy`)];
  try {
    const tables = await callFeature(client, leader, { ...READ_UNLOGGED, budgetMs: REQUEST_MS });
    return [
      ...(tables.count === 0 ? [] : [{ message: unloggedText(tables), hint: UNLOGGED_HINT }]),
      ...(tables.unchecked.length === 0 ? [] : [unknown(`in ${databasesText(tables.unchecked)}`)]),
    ];
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return isUnsupported(error) ? [] : [unknown(`on ${leader.name}: ${error.message}`)];
  }
}

export function unloggedText({ count, largest }: UnloggedTables): string {
  const tables = largest.map(({ database, name, bytes }) => `${name} in ${database} (${sizeText(bytes)})`);
  return `a change of primary empties ${count} unlogged ${count === 1 ? 'table' : 'tables'}: ${firstOf(tables, count)}`;
}

export function databasesText(names: readonly string[]): string {
  return `the ${names.length === 1 ? 'database' : 'databases'} ${firstOf(names, names.length)}`;
}

function firstOf(items: readonly string[], count: number): string {
  return oneLine(namesText(items, NAMED_MAX, count));
}
