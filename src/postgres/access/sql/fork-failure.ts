// A postmaster that cannot fork answers a new connection with an error in the format of protocol 2, which the driver cannot read.
import { SqlFailure } from '../base/sql-failure.ts';

/** Stands in for the SQLSTATE, which that error lacks. */
export const FORK_FAILED = 'FORK_FAILED';

const TEXT_BYTES_MAX = 200;

/** Takes the first bytes from the server. In protocol 3, the `E` is followed by a length whose first byte is zero. */
function forkFailureIn(greeting: Buffer | undefined): string | undefined {
  if (greeting?.toString('latin1', 0, 1) !== 'E' || (greeting[1] ?? 0) === 0) return undefined;
  return greeting
    .toString('utf8', 1, TEXT_BYTES_MAX)
    .replaceAll(/\p{Cc}/gu, ' ')
    .trim();
}

/** Replaces the driver's error, which only says that the connection ended or that TLS failed. */
export function withForkFailure(error: unknown, greeting: Buffer | undefined): unknown {
  const text = forkFailureIn(greeting);
  return text === undefined ? error : new SqlFailure(text, FORK_FAILED);
}
