// One attempt to reach a receiver, and the record of such attempts.
import { oneLine } from '../../../core/basics/one-line.ts';
import { HIDDEN, maskedForMessage } from '../../../core/settings/mask.ts';
import type { AttemptHistory } from '../status.ts';

export interface Attempt {
  /** False also if the outcome is unknown, as after a timeout. */
  readonly isDelivered: boolean;
  /** One line without secrets. A delivered notification has one if some recipients were refused. */
  readonly error: string | undefined;
}

const ERROR_LENGTH_MAX = 300;
/** Shorter values would mask ordinary words. */
const SECRET_LENGTH_MIN = 4;

export const NO_ATTEMPTS: AttemptHistory = { state: 'unused', sent: 0, failed: 0 };

/** Never rejects, and returns at the timeout even if `send` ignores the signal. */
export async function attempt(
  send: (signal: AbortSignal) => Promise<string | void>,
  timeoutMs: number,
  secrets: readonly string[],
): Promise<Attempt> {
  const controller = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(new Error(`no answer within ${timeoutMs / 1000} s`));
      controller.abort();
    }, timeoutMs);
  });
  try {
    const warning = await Promise.race([timeout, send(controller.signal)]);
    return { isDelivered: true, error: typeof warning === 'string' ? shown(warning, secrets) : undefined };
  } catch (error) {
    return { isDelivered: false, error: shown(messageOf(error), secrets) };
  } finally {
    clearTimeout(timer);
  }
}

/** When every address of a host refuses the connection, Node.js reports the reasons only inside an AggregateError. */
function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return (error.errors as readonly unknown[]).map(messageOf).join('; ');
  return error instanceof Error ? error.message : String(error);
}

function shown(text: string, secrets: readonly string[]): string {
  const hidden = secrets
    .filter(({ length }) => length >= SECRET_LENGTH_MIN)
    .toSorted((a, b) => b.length - a.length)
    .reduce((result, secret) => result.replaceAll(secret, HIDDEN), text);
  const line = oneLine(maskedForMessage(hidden).replaceAll(/\s+/g, ' ').trim());
  return line.length > ERROR_LENGTH_MAX ? `${line.slice(0, ERROR_LENGTH_MAX)}…` : line;
}

export function withAttempt(history: AttemptHistory, { error }: Attempt, at: string): AttemptHistory {
  return error === undefined
    ? { ...history, state: 'ok', error, last_success_at: at, sent: history.sent + 1 }
    : { ...history, state: 'failing', error, last_failure_at: at, failed: history.failed + 1 };
}
