// Asks the upstream why a standby cannot stream. The answers are SQLSTATEs and positions, so no log setting affects them.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ServerTrouble } from '../../../core/model/healing.ts';
import type { Upstream } from '../../../core/model/local-postgres.ts';
import { type Lsn, lsnFromText, lsnToText, type WalPosition } from '../../../core/model/lsn.ts';
import { judgeDivergence } from '../../../core/recovery/divergence.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { isLoginRefusal } from '../../access/sql/login-refusal.ts';
import { type SqlConnection, withConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { replicationPlace } from '../../access/sql/sql-places.ts';
import { leaderLineOf } from '../../access/wal/upstream-line.ts';

const UNDEFINED_FILE = '58P01';
/** An upstream that has the WAL streams it until the connection is closed, so this also bounds how much is sent. */
const REFUSAL_MS = 1_000;

export interface WalNeed {
  readonly upstream: Upstream;
  readonly systemId: string;
  /** The first WAL that the standby does not have. */
  readonly position: WalPosition;
  /** undefined: not known. */
  readonly replayedLsn: Lsn | undefined;
}

/** undefined: the upstream can send the WAL, or gave no clear answer. Never throws. */
export async function probeUpstream(
  options: PostgresOptions,
  need: WalNeed,
  deadline: Deadline,
): Promise<ServerTrouble | undefined> {
  const { host, port } = need.upstream;
  // With several hosts, it is unknown which one the WAL receiver chose.
  if (host.includes(',')) return undefined;
  let isConnected = false;
  try {
    return await withConnection(replicationPlace(options, need.upstream), 'diagnosis', deadline, (connection) => {
      isConnected = true;
      return ask(connection, need, deadline);
    });
  } catch (error) {
    if (isConnected) return undefined;
    const isRefused = isLoginRefusal(error) || (error instanceof SqlFailure && error.code === '42501');
    const text = `could not open a replication connection to ${host}:${port}: ${reasonOf(error)}`;
    return { kind: isRefused ? 'credentials' : 'unreachable', text };
  }
}

async function ask(connection: SqlConnection, need: WalNeed, deadline: Deadline): Promise<ServerTrouble | undefined> {
  const { position, replayedLsn } = need;
  const name = `${need.upstream.host}:${need.upstream.port}`;
  const line = await leaderLineOf(connection, deadline);
  if (line.systemId !== need.systemId)
    return { kind: 'foreign', text: `${name} has system identifier ${line.systemId}, not ${need.systemId}` };
  const local = { position: { ...position, lsn: replayedLsn ?? position.lsn }, cleanPrimary: false };
  const verdict = judgeDivergence(local, line);
  // An upstream on an older timeline may be a standby that is about to catch up.
  if (position.timeline > line.timeline) return undefined;
  if (verdict.kind === 'diverged') return { kind: 'diverged', text: `diverged from ${name}: ${verdict.why}` };
  const at = lsnToText(position.lsn);
  if (position.timeline === line.timeline && position.lsn > (lsnFromText(line.position) ?? position.lsn))
    return { kind: 'ahead', text: `this server is at ${at}, ahead of ${name}` };
  const timeline = line.history.find(({ lsn }) => position.lsn < lsn)?.timeline ?? line.timeline;
  const request = `START_REPLICATION PHYSICAL ${at} TIMELINE ${timeline}`;
  const error = await connection.query(request, atMost(deadline, REFUSAL_MS)).catch((thrown: unknown) => thrown);
  if (!(error instanceof SqlFailure) || error.code !== UNDEFINED_FILE) return undefined;
  return { kind: 'walRemoved', text: `the WAL at ${at} on timeline ${timeline} has already been removed from ${name}` };
}
