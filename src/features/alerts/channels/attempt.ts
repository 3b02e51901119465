// One attempt to reach a receiver, and the record of such attempts.
import { oneLine } from '../../../core/basics/one-line.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { HIDDEN, maskedForMessage } from '../../../core/settings/mask.ts';
import type { AttemptHistory } from '../status.ts';

/** What a failed attempt says about when to make the next one. */
interface RetryAdvice {
  /** The receiver may have acted on the notification, so another attempt may be a duplicate. */
  readonly mayHaveArrived?: boolean | undefined;
  /** The wait that the receiver has asked for. */
  readonly retryAfterMs?: number | undefined;
  /** Of an HTTP response. */
  readonly status?: number;
}

export interface Attempt extends RetryAdvice {
  /** False also if the outcome is unknown, as after a timeout. */
  readonly isDelivered: boolean;
  /** One line without secrets. A delivered notification has one if some recipients were refused. */
  readonly error: string | undefined;
}

export interface AttemptControl {
  /** Aborted at the timeout. */
  readonly signal: AbortSignal;
  /** Call it when the whole message has been sent, and only the answer is missing. */
  readonly onSent: () => void;
}

export class DeliveryError extends Error {
  readonly advice: RetryAdvice;

  constructor(message: string, advice: RetryAdvice) {
    super(message);
    this.advice = advice;
  }
}

const ERROR_LENGTH_MAX = 300;
/** Shorter values would mask ordinary words. */
const SECRET_LENGTH_MIN = 4;

export const NO_ATTEMPTS: AttemptHistory = { state: 'unused', sent: 0, failed: 0 };

/** Never rejects, and returns at the timeout even if `send` ignores the signal. */
export async function attempt(
  send: (control: AttemptControl) => Promise<string | void>,
  timeoutMs: number,
  secrets: readonly string[],
): Promise<Attempt> {
  const controller = new AbortController();
  let isSent = false;
  const control = { signal: controller.signal, onSent: () => void (isSent = true) };
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(new DeliveryError(`no answer within ${timeoutMs / 1000} s`, { mayHaveArrived: isSent }));
      controller.abort();
    }, timeoutMs);
  });
  try {
    const warning = await Promise.race([timeout, send(control)]);
    return { isDelivered: true, error: typeof warning === 'string' ? shown(warning, secrets) : undefined };
  } catch (error) {
    const advice = error instanceof DeliveryError ? error.advice : {};
    return { isDelivered: false, error: shown(messageOf(error), secrets), ...advice };
  } finally {
    clearTimeout(timer);
  }
}

/** When no address of a host accepts the connection, the reasons are only inside an AggregateError. */
function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return (error.errors as readonly unknown[]).map(messageOf).join('; ');
  return reasonOf(error);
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
