import type { LocalPostgres, PostmasterId } from '../../../core/model/local-postgres.ts';
import { isSameProcess } from '../../../system/process-table.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { isPauseNoted } from '../../access/data/pause-note.ts';
import { signal } from '../../access/processes/kill-server.ts';
import { isShuttingDown } from '../../access/processes/server-phase.ts';

/**
 * A plain `kill` asks for a smart shutdown, which admits nobody and waits for every open session, including the agent's own.
 * This turns it into a fast one. A postmaster that is already in a fast or an immediate shutdown ignores the signal.
 */
export class SmartShutdown {
  readonly #options: PostgresOptions;
  #signalled: PostmasterId | undefined;

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /** The agent's own stop needs no help, although its job can end before the postmaster does. */
  noteStop(postmaster: PostmasterId | undefined): void {
    this.#signalled = postmaster;
  }

  consider({ data, postmaster }: Pick<LocalPostgres, 'data' | 'postmaster'>, pidFile: string | undefined): void {
    if (postmaster === undefined || data.kind !== 'cluster') return;
    if (isSameProcess(this.#signalled, postmaster) || !isShuttingDown(pidFile, postmaster.pid)) return;
    if (isPauseNoted(this.#options)) return;
    this.#signalled = postmaster;
    signal(postmaster.pid, 'SIGINT');
    this.#options.note?.('PostgreSQL is shutting down; asked it not to wait for its open sessions', 'INFO');
  }
}
