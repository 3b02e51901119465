import type { Deadline } from '../../../system/deadline.ts';
import type { Sql } from '../../access/sql/sql-connection.ts';

/** The access needed to prove that a process has read a reload. Neither part needs a new login. */
export interface ServerAccess {
  readonly sql: Sql;
  /** Waits until the postmaster has passed the last reload on to all of its children. False if it has not by the deadline. */
  hasSignalledChildren(deadline: Deadline): Promise<boolean>;
}
