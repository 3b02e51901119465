// One local connection that stays open between periodic readings. A new backend costs far more than their queries.
import { SqlConnection, type SqlPlace } from '../../postgres/access/sql/sql-connection.ts';
import type { Deadline } from '../../system/deadline.ts';

const IDLE_MS = 15_000;
/** The count includes background processes, which leaves a margin. */
const HAS_ROOM = `SELECT (count(*) < current_setting('max_connections')::int
  - current_setting('superuser_reserved_connections')::int)::text AS has_room FROM pg_stat_get_backend_idset()`;

export class KeptConnection {
  #idle: { readonly connection: SqlConnection; readonly timer: NodeJS.Timeout } | undefined;

  /**
   * Runs `work` on the kept connection, or on a new one while that is closed or in use. A connection is not kept after
   * a failure, or if it may have taken one of those that are reserved for an administrator.
   */
  async use<T>(place: SqlPlace, deadline: Deadline, work: (connection: SqlConnection) => Promise<T>): Promise<T> {
    const kept = this.#take();
    const connection = kept ?? (await SqlConnection.open(place, 'monitor', deadline));
    try {
      const mayKeep = kept !== undefined || (await connection.value(HAS_ROOM, 'has_room', deadline)) === 'true';
      const result = await work(connection);
      if (mayKeep) this.#idle ??= { connection, timer: setTimeout(() => this.close(), IDLE_MS).unref() };
      return result;
    } finally {
      if (this.#idle?.connection !== connection) connection.destroy();
    }
  }

  close(): void {
    this.#take()?.destroy();
  }

  #take(): SqlConnection | undefined {
    const idle = this.#idle;
    this.#idle = undefined;
    clearTimeout(idle?.timer);
    return idle?.connection.isOpen === true ? idle.connection : undefined;
  }
}
