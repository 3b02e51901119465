// A record for a process that cannot reach etcd, such as `setup apply` on a laptop. kornakctl on a node holds it, and the two exchange
// lines of JSON. The holder speaks first, and then answers each message once.
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { z } from 'zod';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { TaskProgress } from '../../core/model/task.ts';
import type { Hold } from '../../core/operations/holds.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import type { OperationRequest, RunningOperation } from './operation.ts';
import type { Operations } from './operations.ts';

/** After this long without a line, each side takes the other for dead. */
const SILENCE_MS = 60_000;
/** A local holder gets these together with the other side. If it died too, its record would block the next run until the lease expires. */
const TERMINAL_SIGNALS = ['SIGINT', 'SIGHUP'] as const;

const PROBLEM = z.object({ code: z.templateLiteral(['KN', z.number()]), message: z.string(), hint: z.string() });
const PROGRESS = z.object({ phase: z.string(), fraction: z.number().optional() });
const NAMES = z.array(z.string());
const HOLD = z.object({ phase: z.string(), alerts: NAMES, member_alerts: NAMES, members: NAMES, limit_ms: z.number() });
const MESSAGE = z.union([
  z.object({ kind: z.enum(['progress', 'confirm']), progress: PROGRESS, hold: HOLD.optional() }),
  z.object({ kind: z.literal('end'), problem: PROBLEM.optional() }),
]);
const ANSWER = z.object({ version: z.literal(1), id: z.string().optional(), problem: PROBLEM.optional() });

export type HolderMessage =
  | { readonly kind: 'progress' | 'confirm'; readonly progress: TaskProgress; readonly hold?: Hold | undefined }
  | { readonly kind: 'end'; readonly problem: Problem | undefined };

/** With a problem, the operation must not start or go on. */
export type HolderAnswer = z.output<typeof ANSWER>;

export interface Pipes {
  readonly input: Readable;
  readonly output: Writable;
}

/** Returns a function that waits for the next valid line, and gives undefined once the other side is gone. */
function receiver<Value>(input: Readable, schema: z.ZodType<Value>): () => Promise<Value | undefined> {
  const lines = createInterface({ input })[Symbol.asyncIterator]();
  let isGone = false;
  return async () => {
    const deadline = deadlineIn(PROCESS_CLOCK, SILENCE_MS);
    for (;;) {
      const next = isGone ? undefined : await within(lines.next(), deadline);
      if (next === undefined || next.done === true) break;
      // A login shell may print lines of its own.
      const { data } = schema.safeParse(recordFromJson(next.value));
      if (data !== undefined) return data;
    }
    isGone = true;
    return undefined;
  };
}

/** The holder's side. A cancelled operation keeps its record until the other side has stopped. */
export async function holdRecord(
  operations: Operations,
  request: OperationRequest,
  { input, output }: Pipes,
): Promise<void> {
  const receive = receiver(input, MESSAGE);
  const answer = (fields: Omit<HolderAnswer, 'version'>): void =>
    void output.write(`${JSON.stringify({ version: 1, ...fields })}\n`);
  const gone = new AbortController();
  const serve = async (operation: RunningOperation): Promise<void> => {
    answer({ id: operation.id });
    for (let message = await receive(); message !== undefined; message = await receive()) {
      if (message.kind === 'end' && message.problem !== undefined) throw new KornakError(message.problem);
      if (message.kind === 'end') return;
      operation.progress(message.progress);
      const check =
        message.kind === 'confirm' || operation.signal.aborted
          ? operation.confirm({ hold: message.hold })
          : Promise.resolve();
      answer({ problem: await problemOf(check) });
    }
    gone.abort();
    operation.signal.throwIfAborted();
  };
  const ignore = (): void => undefined;
  for (const name of TERMINAL_SIGNALS) process.on(name, ignore);
  try {
    answer({ problem: await problemOf(operations.run({ ...request, signal: gone.signal }, serve)) });
  } finally {
    for (const name of TERMINAL_SIGNALS) process.off(name, ignore);
  }
  input.destroy();
}

/** Undefined if the work succeeds. An error without a problem is thrown. */
export async function problemOf(work: Promise<void>): Promise<Problem | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof KornakError) return error.problem;
    throw error;
  }
}

/** The other side. An answer is undefined if the holder is gone. */
export class RemoteHolder {
  readonly greeting: Promise<HolderAnswer | undefined>;
  readonly #output: Writable;
  readonly #receive: () => Promise<HolderAnswer | undefined>;
  #last: Promise<HolderAnswer | undefined>;

  constructor({ input, output }: Pipes) {
    this.#output = output;
    this.#receive = receiver(input, ANSWER);
    this.greeting = this.#receive();
    this.#last = this.greeting;
  }

  send(message: HolderMessage): Promise<HolderAnswer | undefined> {
    this.#last = this.#last.then(() => {
      this.#output.write(`${JSON.stringify(message)}\n`);
      return this.#receive();
    });
    return this.#last;
  }
}
