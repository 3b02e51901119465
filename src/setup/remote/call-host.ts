// The control machine's side of a call.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { gzipSync } from 'node:zlib';
import pLimit from 'p-limit';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { type Deadline, deadlineIn, isOver, within } from '../../system/deadline.ts';
import { packageRoot } from '../../system/package-root.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { lastLines } from '../../system/run-program.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { CALL_GRACE_MS, decodeLine, encodeLine, type HostCall, type HostMessage } from './call.ts';
import type { ShellFor } from './connections.ts';
import { script } from './script.ts';
import { type Channel, complete } from './shell.ts';

export interface CallTarget {
  readonly host: Host;
  readonly shellFor: ShellFor;
  /** The id of the operation that the calls belong to. */
  readonly parent?: string | undefined;
}

export interface CallOptions {
  readonly limitMs?: number;
  readonly onProgress?: ((text: string) => void) | undefined;
}

/** `notStarted` has changed nothing. After `unknown`, the call may have run entirely or in part, or may still run. */
interface Failure {
  readonly kind: 'failed' | 'notStarted' | 'unknown';
  readonly why: string;
  readonly problem: Problem;
}

export type CallResult<Response> = { readonly kind: 'answered'; readonly value: Response } | Failure;

/** Includes the upload, and a minute for the lock. */
const START_MS = 150_000;

let program: { readonly hash: string; readonly gzipped: Buffer } | undefined;

function hostProgram(): NonNullable<typeof program> {
  if (program !== undefined) return program;
  const text = readFileSync(join(packageRoot(), 'dist/bundle/setup-host.cjs'));
  program = { hash: createHash('sha256').update(text).digest('hex'), gzipped: gzipSync(text) };
  return program;
}

/** One process on a host, which answers calls in order. All have the same user. A change needs a session of its own. */
export class HostSession {
  readonly #target: CallTarget;
  #channel: Channel | undefined;
  #lines: AsyncIterator<string> | undefined;
  #whyClosed: string | undefined;
  readonly #inTurn = pLimit(1);

  constructor(target: CallTarget) {
    this.#target = target;
  }

  try<Request, Response>(
    call: HostCall<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions = {},
  ): Promise<CallResult<Response>> {
    return this.#inTurn(() => this.#ask(call, request, options));
  }

  close(why = 'the connection was closed'): void {
    this.#whyClosed ??= why;
    this.#channel?.close();
  }

  async #ask<Response>(
    call: HostCall<never, Response>,
    request: unknown,
    options: CallOptions,
  ): Promise<CallResult<Response>> {
    const { limitMs = call.limitMs, onProgress } = options;
    const failure = (kind: Failure['kind'], error: typeof SETUP_ERRORS.callFailed, why = 'no answer'): Failure => ({
      kind,
      why,
      problem: error({ host: hostLabel(this.#target.host), work: call.name, why }),
    });
    const { output } = this.#channel ?? (await this.#start(call));
    if (this.#whyClosed !== undefined) return failure('notStarted', SETUP_ERRORS.callNotStarted, this.#whyClosed);
    output.write(encodeLine({ name: call.name, request, limitMs }));
    const message = await this.#next(deadlineIn(PROCESS_CLOCK, limitMs + 2 * CALL_GRACE_MS), onProgress);
    if (message?.kind === 'answered') return { kind: 'answered', value: message.value as Response };
    if (message?.kind === 'failed') return { ...failure('failed', SETUP_ERRORS.callFailed, message.why), ...message };
    return failure('unknown', SETUP_ERRORS[call.changes ? 'callOutcomeUnknown' : 'callFailed'], this.#whyClosed);
  }

  async #start({ user, changes }: HostCall<never, unknown>): Promise<Channel> {
    const { host, shellFor, parent = '' } = this.#target;
    const { hash, gzipped } = hostProgram();
    this.#channel = shellFor(host).open('bash -s');
    const { input, output } = this.#channel;
    const reader = createInterface({ input });
    input.once('close', () => reader.close());
    this.#lines = reader[Symbol.asyncIterator]();
    const start = script('remote/start-program.sh', hash, gzipped.length, String(changes), user, parent);
    output.write(complete(start, { keepsInput: true }));
    const deadline = deadlineIn(PROCESS_CLOCK, START_MS);
    while ((await this.#next(deadline))?.kind === 'needsProgram') output.write(gzipped);
    return this.#channel;
  }

  /** Closes the session and returns undefined if the process has ended, or at the deadline. */
  async #next(deadline: Deadline, onProgress?: CallOptions['onProgress']): Promise<HostMessage | undefined> {
    for (;;) {
      const line =
        this.#lines &&
        (await within(
          this.#lines.next().catch((error: unknown) => this.close(String(error))),
          deadline,
        ));
      if (line === undefined || line.done === true) break;
      const message = decodeLine(line.value) as HostMessage | undefined;
      if (message === undefined) continue;
      if (message.kind !== 'progress') return message;
      onProgress?.(message.text);
    }
    const errors = await within(Promise.resolve(this.#channel?.errors), deadlineIn(PROCESS_CLOCK, 1_000));
    this.close(lastLines(errors ?? '', 8) || (isOver(deadline) ? 'it did not answer in time' : undefined));
    return undefined;
  }
}

/** Makes one call in a process of its own. Never repeats it. */
export function tryCall<Request, Response>(
  target: CallTarget,
  call: HostCall<Request, Response>,
  request: NoInfer<Request>,
  options?: CallOptions,
): Promise<CallResult<Response>> {
  const session = new HostSession(target);
  return session.try(call, request, options).finally(() => session.close());
}

/** The same, but throws KornakError unless the host answers. */
export async function callHost<Request, Response>(
  ...args: Parameters<typeof tryCall<Request, Response>>
): Promise<Response> {
  const result = await tryCall(...args);
  if (result.kind !== 'answered') throw new KornakError(result.problem);
  return result.value;
}

/** Undefined unless the host answers. */
export function valueOf<Response>(result: CallResult<Response>): Response | undefined {
  return result.kind === 'answered' ? result.value : undefined;
}
