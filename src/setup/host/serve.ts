// The host's side of a call.
import { createInterface } from 'node:readline';
import { KornakError } from '../../errors/kornak-error.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import {
  CALL_GRACE_MS,
  type CallMessage,
  decodeLine,
  encodeLine,
  type HostCall,
  type HostMessage,
} from '../remote/call.ts';
import type { Channel } from '../remote/shell.ts';

/** A connection can die without a reset. */
const IDLE_MS = { first: 45_000, later: 3_600_000 };

/**
 * Answers calls until the input ends, or until a change has ended and no longer needs the lock. Throws if a call
 * outlasts its deadline, because only ending the process stops it.
 */
export async function serveCalls(
  calls: readonly HostCall<never, unknown>[],
  { input, output }: Pick<Channel, 'input' | 'output'>,
): Promise<void> {
  const send = (message: HostMessage): void => void output.write(encodeLine(message));
  const gone = new AbortController();
  const cleanUps: (() => Promise<unknown>)[] = [];
  const atEnd = cleanUps.push.bind(cleanUps);
  const answer = async ({ name, request, limitMs }: CallMessage): Promise<HostMessage> => {
    try {
      const call = calls.find((each) => each.name === name);
      if (call === undefined) throw new Error('the program lacks this call');
      const deadline = deadlineIn(PROCESS_CLOCK, limitMs, call.changes ? undefined : gone.signal);
      const progress = (text: string): void => send({ kind: 'progress', text });
      return { kind: 'answered', value: await call.run(request as never, { deadline, progress, atEnd }) };
    } catch (error) {
      return {
        kind: 'failed',
        why: withCauses(error),
        ...(error instanceof KornakError && { problem: error.problem }),
      };
    }
  };
  // A change must finish even if its progress can no longer be sent.
  output.on('error', () => gone.abort());
  send({ kind: 'ready' });
  const reader = createInterface({ input }).once('close', () => gone.abort());
  const lines = reader[Symbol.asyncIterator]();
  for (let idleMs = IDLE_MS.first; ; idleMs = IDLE_MS.later) {
    const line = await within(
      lines.next().catch(() => gone.abort()),
      deadlineIn(PROCESS_CLOCK, idleMs),
    );
    if (line === undefined || line.done === true) break;
    const message = decodeLine(line.value) as CallMessage | undefined;
    if (message === undefined) continue;
    const reply = await within(answer(message), deadlineIn(PROCESS_CLOCK, message.limitMs + CALL_GRACE_MS));
    if (reply === undefined) throw new Error(`it did not finish within ${message.limitMs / 1000} s`);
    await new Promise((sent) => output.write(encodeLine(reply), sent));
    if (calls.some(({ name, changes }) => changes && name === message.name)) break;
  }
  for (const cleanUp of cleanUps) await cleanUp();
}

export function withCauses(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${withCauses(error.cause)}`;
}
