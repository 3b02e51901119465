import type { LeaderLine } from '../../../core/recovery/divergence.ts';
import type { Deadline } from '../../../system/deadline.ts';
import type { SqlConnection } from '../sql/sql-connection.ts';
import { historyFromText } from '../formats/history-file.ts';

export interface UpstreamLine extends LeaderLine {
  readonly systemId: string;
  /** The end of its WAL, as PostgreSQL prints it. */
  readonly position: string;
}

/** Asks a server for its identity and timeline history over a replication connection. */
export async function leaderLineOf(connection: SqlConnection, deadline: Deadline): Promise<UpstreamLine> {
  const row = (await connection.query('IDENTIFY_SYSTEM', deadline))[0];
  const timeline = Number(row?.['timeline']);
  const identity = { systemId: String(row?.['systemid']), position: String(row?.['xlogpos']), timeline };
  if (timeline === 1) return { ...identity, history: [] };
  const content = (await connection.query(`TIMELINE_HISTORY ${timeline}`, deadline))[0]?.['content'];
  const text = content instanceof Buffer ? content.toString('utf8') : String(content);
  return { ...identity, history: historyFromText(text) };
}
