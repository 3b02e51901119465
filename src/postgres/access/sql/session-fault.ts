import type { SessionFault } from '../../../core/model/health.ts';
import { SqlFailure } from '../base/sql-failure.ts';
import { FORK_FAILED } from './fork-failure.ts';

/** undefined_file, io_error, insufficient_privilege and data_corrupted. */
const FILE_ERRORS = new Set(['58P01', '58030', '42501', 'XX001']);
const OUT_OF_MEMORY = '53200';
/** No process, no file descriptor, no disk space, no memory, and the errors of the operating system. */
const MACHINE_ERRORS = new Set([FORK_FAILED, '53000', '53100', OUT_OF_MEMORY, '58000', '58030', '58P01']);
/** A file of the one database to which the agent connects. */
const DATABASE_FILE = /(?<![\w/])(?:base|pg_tblspc)\/\d+/;

/** The server itself has rejected the session or its statement. Too many connections, and class 57 (a start, a shutdown or a timeout), do not count. */
export function isRejection(error: unknown): boolean {
  if (!(error instanceof SqlFailure)) return false;
  return error.code === FORK_FAILED || /^(?!57|53300)[0-9FHPX][0-9A-Z]{4}$/.test(error.code ?? '');
}

/**
 * Recognizes the server errors that fail a session of any role in any database. Messages may be translated, so only the SQLSTATE
 * and the name of a file or a parameter count. Too many clients, a refused login, a start and a shutdown are no such errors.
 * A transaction that overflows the lock table frees its locks, so that error lasts only if they are kept, as after a savepoint.
 */
export function sessionFaultOf(error: unknown): SessionFault['kind'] | undefined {
  if (!(error instanceof SqlFailure)) return undefined;
  if (error.code === OUT_OF_MEMORY && error.hint?.includes('max_locks_per_transaction') === true) return 'lockTable';
  const { code = '', message } = error;
  const isOneDatabase = code.startsWith('58') && DATABASE_FILE.test(message);
  const shared = FILE_ERRORS.has(code) ? sharedFileIn(message) : undefined;
  return shared ?? (MACHINE_ERRORS.has(code) && !isOneDatabase ? 'machine' : undefined);
}

function sharedFileIn(message: string): SessionFault['kind'] | undefined {
  if (/\/PostgreSQL\.\d+|pg_dynshmem\/mmap\.\d+/.test(message)) return 'sharedMemory';
  return /(?<![\w/])global\/(?:\d+|pg_filenode\.map)/.test(message) ? 'sharedCatalog' : undefined;
}
