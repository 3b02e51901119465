/** A cluster cannot be started. The message gives the cause and the fix. */
export class StartError extends Error {
  override readonly name = 'StartError';
}
