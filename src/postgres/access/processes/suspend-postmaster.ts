import type { Postgres } from '../../../ports/postgres.ts';
import { isAlive, readProcess } from '../../../system/process-table.ts';
import { signal } from './kill-server.ts';

/** Signals only the postmaster, so open sessions and WAL senders keep running. */
export const POSTMASTER_SUSPENSION: NonNullable<Postgres['suspension']> = {
  suspend(postmaster) {
    if (isAlive(postmaster)) signal(postmaster.pid, 'SIGSTOP');
  },
  resume(postmaster) {
    if (isAlive(postmaster)) signal(postmaster.pid, 'SIGCONT');
  },
  isSuspended: ({ pid }) => readProcess(pid)?.state === 'T',
};
