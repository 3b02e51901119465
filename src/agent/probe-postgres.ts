// Checks that a PostgreSQL server is alive by sending an SSLRequest, without logging in. A server that can no longer fork does
// not reply. The probe adds a line to the server's log only if the server has TLS enabled.
import { connect } from 'node:net';
import type { PostgresSign } from '../core/model/leader-signs.ts';
import type { Upstream } from '../core/model/local-postgres.ts';
import { afterReading } from '../system/after-reading.ts';

/** The length (8) and the SSLRequest code. */
const SSL_REQUEST = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

const REFUSALS: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

/** Allows `budgetMs` for the connection and again for the reply, so that a local stall is not blamed on the server. */
export function probePostgres({ host, port }: Upstream, budgetMs: number): Promise<PostgresSign> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const finish = (sign: PostgresSign): void => {
      cancel();
      resolve(sign);
      socket.destroy();
    };
    let cancel = afterReading(budgetMs, () => finish('silent'));
    socket.once('connect', () => {
      cancel();
      cancel = afterReading(budgetMs, () => finish('silent'));
      socket.write(SSL_REQUEST);
    });
    socket.once('data', () => finish('answers'));
    socket.once('end', () => finish('refused'));
    socket.on('error', (error: NodeJS.ErrnoException) => finish(REFUSALS.has(error.code ?? '') ? 'refused' : 'silent'));
  });
}
