import type { Target } from '../target.ts';

export interface Driver {
  readonly language: string;
  /** What the text needs, and where it goes. */
  readonly usage: string;
  /** What the pooled port takes from this driver, or what the settings turn off there. */
  readonly pooledNote: string;
  /** What the settings cannot turn off, and fails if PgBouncer has no named prepared statements. */
  readonly stillPrepares?: string;
  /** Explains the code that the text gets only if the pool `repeatsSet`. The manual has this instead of that code. */
  readonly oldPoolNote?: string;
  /** What goes wrong if another driver takes the text. A local proxy prevents it, because it closes the connection. */
  readonly misuse?: string;
  /** `no-send-timeout`: its runtime cannot set TCP_USER_TIMEOUT, and the kernel sends no keepalives while data is in flight. */
  readonly limit?: 'one-host' | 'no-send-timeout';
  readonly text: (target: Target) => string;
}

/** Joins lines, and leaves out those whose condition is false. */
export function lines(...parts: readonly (string | false)[]): string {
  return parts.filter((part) => part !== false).join('\n');
}

/** A literal for Python, JavaScript, Java, Go or YAML. Rails runs its YAML through ERB, whose tags start with `<`. */
export function literal(value: string | number): string {
  return JSON.stringify(value).replaceAll('<', String.raw`\u003c`);
}
