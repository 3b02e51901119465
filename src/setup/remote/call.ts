// A function that setup runs on a host. Setup brings its own program, so both sides are the same build and share the
// types. See docs/adr/0058-setup-runs-kornak-on-the-host.md.
import type { Problem } from '../../errors/problem.ts';
import type { Deadline } from '../../system/deadline.ts';

export interface CallContext {
  /** If the connection is lost, a call that only reads is cancelled, and one that changes the host runs on. */
  readonly deadline: Deadline;
  readonly progress: (text: string) => void;
  /** Registers what must be done when the session ends, also if its connection is lost. */
  readonly atEnd?: (cleanUp: () => Promise<unknown>) => void;
}

/** A request and a response may contain JSON values, bigints and Maps. */
export interface HostCall<Request, Response> {
  /** Unique. Completes "could not ...". */
  readonly name: string;
  /** Use postgres for its files: it chooses where they are, and can make any of them a link. */
  readonly user: 'root' | 'postgres';
  /** Such a call holds setup's lock on the host, and must be safe to repeat after it was cut short. */
  readonly changes: boolean;
  readonly limitMs: number;
  /** Runs on the host. A KornakError reaches the caller with its code and hint. */
  readonly run: (request: Request, context: CallContext) => Promise<Response>;
}

export interface CallMessage {
  readonly name: string;
  readonly request: unknown;
  readonly limitMs: number;
}

export type HostMessage =
  | { readonly kind: 'needsProgram' | 'ready' }
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'answered'; readonly value: unknown }
  | { readonly kind: 'failed'; readonly why: string; readonly problem?: Problem };

/** A login shell may print lines of its own. */
const PREFIX = 'kornak-call ';
/** How long after its deadline a call may still report its own error. */
export const CALL_GRACE_MS = 3_000;

/** Declares a call, which host/calls.ts must also list. By default it only reads, as root, for up to two minutes. */
export function defineCall<Request, Response>(
  call: Pick<HostCall<Request, Response>, 'name' | 'run'> & Partial<Omit<HostCall<never, never>, 'run'>>,
): HostCall<Request, Response> {
  return { user: 'root', changes: false, limitMs: 120_000, ...call };
}

export function encodeLine(message: CallMessage | HostMessage): string {
  const json = JSON.stringify(message, (_key, value: unknown) => {
    if (typeof value === 'bigint') return { $bigint: String(value) };
    return value instanceof Map ? { $map: [...value] } : value;
  });
  // Some versions of readline end a line at these characters.
  const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16)}`;
  return `${PREFIX}${json.replaceAll(/[\u2028\u2029]/g, escape)}\n`;
}

/** Undefined for another program's line, and for one that was cut short. */
export function decodeLine(line: string): unknown {
  if (!line.startsWith(PREFIX)) return undefined;
  try {
    return JSON.parse(line.slice(PREFIX.length), (_key, value: { $bigint?: string; $map?: [] } | null) => {
      if (value?.$bigint !== undefined) return BigInt(value.$bigint);
      return value?.$map === undefined ? value : new Map(value.$map);
    });
  } catch {
    return undefined;
  }
}
