/** The server process whose login or statement has failed. */
export interface FailedBackend {
  /** Undefined during the login. */
  readonly pid: number | undefined;
  /** The connection ended without a message, as it does when that process crashes. */
  readonly isLost: boolean;
}

/** The message of a failure that says nothing about the server or the certificates, only about this machine's disk or load. */
export const TLS_FILES_LATE = 'timed out reading the TLS files';

/** An error from PostgreSQL or from the connection to it. */
export class SqlFailure extends Error {
  override readonly name = 'SqlFailure';
  /** SQLSTATE or the system's code (ECONNREFUSED, ENOENT); undefined for a missed deadline. With `keepsDefaults`, a silent host gives ETIMEDOUT. */
  readonly code: string | undefined;
  /** The server's hint. */
  readonly hint: string | undefined;
  /** Undefined if the connection had ended before. */
  readonly backend: FailedBackend | undefined;
  /** Whether the server objects to a place in the statement's own text, and not to something that it met while running it. */
  isInText = false;

  constructor(message: string, code: string | undefined, hint?: string, backend?: FailedBackend) {
    super(message);
    this.backend = backend;
    this.hint = hint;
    this.code = code;
  }
}
