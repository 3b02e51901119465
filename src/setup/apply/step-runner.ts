// What every step can do: run a script on its host, and wait for a state.
import { setTimeout as sleep } from 'node:timers/promises';
import { UNPREPARED } from '../../client/operations/preparation-api.ts';
import { UNHELD } from '../../client/operations/unheld-clients.ts';
import { PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { NO_PREPARE_VARIABLE } from '../../ctl/prepare-option.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { lastLines } from '../../system/run-program.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import { stepTitle } from '../plan/plan-text.ts';
import type { Action, Step } from '../plan/step.ts';
import { type CallResult, tryCall } from '../remote/call-host.ts';
import type { HostCall } from '../remote/call.ts';
import type { ShellFor } from '../remote/connections.ts';
import { SERVICES } from '../remote/services.ts';
import type { ShellResult } from '../remote/shell.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { StepFailure } from './step-failure.ts';

export type Executors<Kinds extends Action = Action> = {
  readonly [Kind in Kinds['kind']]: (runner: StepRunner, step: Step & { readonly kind: Kind }) => Promise<unknown>;
};

export interface ApplyContext extends Pick<Blueprint, 'spec' | 'fixed' | 'secrets'> {
  readonly shellFor: ShellFor;
  /** For the steps that only this command has. */
  readonly executors?: Partial<Executors>;
  /** Every database node that may be the primary. */
  readonly nodes: readonly Host[];
  readonly warn: (text: string) => void;
  /** Shows output that the user must read. */
  readonly show?: (text: string) => void;
  /** Asks about what the plan could not show. Undefined for a run that must not prompt. */
  readonly confirm?: ((question: string) => Promise<boolean>) | undefined;
  /** The id of this run's operation. A switchover or a rolling restart in a script becomes its child. */
  readonly parent?: string | undefined;
  /** False if the primary is to stop without waiting for cache warming and checkpoints. */
  readonly prepares?: boolean | undefined;
  /** The steps of this stage that have run before this one. */
  readonly earlierSteps?: readonly Step[];
  /** Says what the step is doing or waiting for. */
  readonly report?: (text: string) => void;
}

export interface Outcome {
  readonly isOk: boolean;
  readonly stdout: string;
  /** The last lines of the error output. */
  readonly why: string;
}

/** Why a wait is not over. A new `progress` value restarts the time limit. */
export type NotYet = string | { readonly why: string; readonly progress: string };

/** Held on a host during each change. */
export const CHANGE_LOCK = '/run/kornak-setup.lock';

const SCRIPT_MS = 120_000;
const POLL_MS = { first: 400, last: 5_000 };
const WAIT_MAX_MS = 48 * 3_600_000;

/** Makes kornakctl in this script stop the primary without a preparation. */
export function unprepared(script: string): string {
  return `export ${NO_PREPARE_VARIABLE}=1\n${script}`;
}

export class StepRunner {
  readonly context: ApplyContext;
  readonly host: Host;
  readonly #step: Step;
  readonly #signal: AbortSignal;

  /** `signal` ends a wait because a step on another host has failed. */
  constructor(step: Step, context: ApplyContext, signal: AbortSignal) {
    this.context = context;
    this.host = step.host;
    this.#step = step;
    this.#signal = signal;
  }

  /** Throws only if the connection is lost. */
  async try(script: string, timeoutMs = SCRIPT_MS): Promise<Outcome> {
    const { parent, prepares, shellFor, warn } = this.context;
    const prelude = parent === undefined ? '' : `export ${PARENT_VARIABLE}=${shellQuote(parent)}\n`;
    const text = prelude + (prepares === false ? unprepared(script) : script);
    const result = await shellFor(this.host).run(text, timeoutMs, (line) => this.#relay(line));
    // The plan has shown the other warnings of a switchover or a rolling restart.
    for (const line of result.kind === 'exited' ? result.stderr.split('\n') : [])
      if (line.includes(UNHELD)) warn(line.slice(line.indexOf(UNHELD)));
    return this.outcomeOf(result);
  }

  /**
   * Throws if the script fails. It first waits for a change that a lost connection left running. The lock is closed for the script
   * itself, so that no service inherits it.
   */
  async change(script: string, timeoutMs = SCRIPT_MS, unit?: string): Promise<string> {
    const lock = `exec 9>${CHANGE_LOCK}\nflock -w 60 9 || { echo 'another setup is changing this host' >&2; exit 1; }`;
    const { isOk, stdout, why } = await this.try(`${lock}\n{\n${script}\n} 9>&-`, timeoutMs + 60_000);
    return isOk ? stdout : this.fail(why, unit);
  }

  /** Throws only if the connection is lost. */
  async tryCall<Request, Response>(
    call: HostCall<Request, Response>,
    request: NoInfer<Request>,
  ): Promise<CallResult<Response>> {
    const { context, host } = this;
    const result = await tryCall({ ...context, host }, call, request, { onProgress: context.report });
    if (result.kind === 'notStarted' || result.kind === 'unknown') await this.try(':');
    return result;
  }

  /** Throws unless the host answers. An error with a code of its own keeps it. */
  async call<Request, Response>(
    call: HostCall<Request, Response>,
    request: NoInfer<Request>,
    unit?: string,
  ): Promise<Response> {
    const result = await this.tryCall(call, request);
    if (result.kind === 'answered') return result.value;
    if (result.kind === 'unknown')
      throw new KornakError(SETUP_ERRORS.connectionLost({ ...this.#names(), detail: result.why }));
    if (result.problem.code === SETUP_ERRORS.callFailed.code) return this.fail(result.why, unit);
    throw new KornakError(result.problem);
  }

  /** Polls until `check` returns undefined. */
  async until(limitMs: number, check: () => Promise<NotYet | undefined>, unit?: string): Promise<void> {
    const startMs = performance.now();
    let last = { progress: '', atMs: startMs };
    for (;;) {
      const answer = await check();
      if (answer === undefined) return;
      const { why, progress } = typeof answer === 'string' ? { why: answer, progress: '' } : answer;
      this.context.report?.(lastLines(why, 1));
      const nowMs = performance.now();
      if (progress !== last.progress) last = { progress, atMs: nowMs };
      if (nowMs - last.atMs > limitMs || nowMs - startMs > WAIT_MAX_MS)
        await this.fail(`after ${limitMs / 1000} s, ${why}`, unit);
      await sleep(Math.min(POLL_MS.first + (nowMs - startMs) / 20, POLL_MS.last), undefined, { signal: this.#signal });
    }
  }

  /** Adds the last log lines of `unit` to the error. */
  async fail(why: string, unit?: string): Promise<never> {
    const lines = unit === undefined ? '' : (await this.try(SERVICES.lastLog(unit))).stdout.trim();
    const log = lines === '' ? undefined : `The log of ${unit} ends with:\n${lines}`;
    throw new StepFailure({ ...this.#names(), output: why, log });
  }

  outcomeOf(result: ShellResult): Outcome {
    if (result.kind !== 'exited')
      throw new KornakError(SETUP_ERRORS.connectionLost({ ...this.#names(), detail: lastLines(result.why, 1) }));
    const why = lastLines(result.stderr, 8) || lastLines(result.stdout, 8) || `exit code ${result.code}`;
    return { isOk: result.code === 0, stdout: result.stdout, why };
  }

  /** Shows kornakctl's progress, and its warning of a long pause, while it runs. */
  #relay(line: string): void {
    if (line.includes(UNPREPARED)) this.context.warn(line.slice(line.indexOf(UNPREPARED)));
    const progress = /^\[\d+ s\] (.+)/.exec(line)?.[1];
    if (progress !== undefined) this.context.report?.(progress);
  }

  #names(): { readonly host: string; readonly step: string } {
    return { host: hostLabel(this.host), step: stepTitle(this.#step) };
  }
}
