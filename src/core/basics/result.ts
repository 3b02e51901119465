// The result of work whose failure is expected, and which the caller reports or works around.

interface Failed {
  readonly kind: 'failed';
  /** Text for a message. Callers must not branch on it unless it is another program's output. */
  readonly why: string;
}

export type Result<T = undefined> = { readonly kind: 'succeeded'; readonly value: T } | Failed;

/** The success of work that returns no value. */
export const SUCCEEDED: Result = succeeded(undefined);

export function succeeded<T>(value: T): Result<T> {
  return { kind: 'succeeded', value };
}

export function failed(why: string): Failed {
  return { kind: 'failed', why };
}
