// Whether a PostgreSQL lives: asked whether it would speak TLS, which a server that forks no more does not answer. It is not
// logged in to. Such a question leaves no line in the log of a server without TLS, and one in that of a server with it.
import { connect } from 'node:net';
import { afterReading } from '../api/http/after-reading.ts';
import type { PostgresSign } from '../core/model/leader-signs.ts';
import type { Upstream } from '../core/model/local-postgres.ts';

/** Length 8 and the number of an SSLRequest. */
const SSL_REQUEST = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

const REFUSALS: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

/** Within `budgetMs` for the connection, and as much for the answer: what kept this process from asking is not the other's silence. */
export function probePostgres({ host, port }: Upstream, budgetMs: number): Promise<PostgresSign> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const tell = (sign: PostgresSign): void => {
      cancel();
      resolve(sign);
      socket.destroy();
    };
    let cancel = afterReading(budgetMs, () => tell('silent'));
    socket.once('connect', () => {
      cancel();
      cancel = afterReading(budgetMs, () => tell('silent'));
      socket.write(SSL_REQUEST);
    });
    socket.once('data', () => tell('answers'));
    socket.once('end', () => tell('refused'));
    socket.on('error', (error: NodeJS.ErrnoException) => tell(REFUSALS.has(error.code ?? '') ? 'refused' : 'silent'));
  });
}
