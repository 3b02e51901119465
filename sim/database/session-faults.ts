import type { ServerHealth, SessionFault } from '../../src/core/model/health.ts';
import { lsn } from '../../src/core/model/lsn.ts';
import type { PgServer } from './world.ts';

/** Why a server rejects new sessions. Its clients' sessions and its replication continue. */
export interface Rejection {
  /** Undefined for an error that the agent does not list, such as a refused login. */
  readonly kind: SessionFault['kind'] | undefined;
  /** The agent's own connection fails too. */
  readonly isTotal: boolean;
  /** On the server's boot clock. */
  readonly sinceMs: number;
}

/** What a new connection finds. */
export function sessionHealth(server: PgServer | undefined): Partial<ServerHealth> {
  if (server?.phase !== 'up') return {};
  if (server.rejection === undefined)
    return server.role === 'standby' && !server.holdsManyLocks ? { freeAtLsn: lsn(server.replayed().lsn) } : {};
  const { kind, sinceMs } = server.rejection;
  const why = `sessions are rejected (${kind ?? 'login'})`;
  const receivesWal = streamOf(server);
  return {
    rejects: true,
    receivesWal,
    refusal: why,
    fault: kind && { kind, why, sinceMs, lastMs: server.host.machine.bootMs() },
  };
}

function streamOf({ role, receiver }: PgServer): boolean | undefined {
  return role === 'standby' ? receiver?.status === 'streaming' : undefined;
}
