// Supervises the feature host. It runs while a feature is configured or in use, and is restarted with backoff.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import { backOffMs } from '../../core/model/back-off.ts';
import { Allowance } from '../../api/http/allowance.ts';
import { exposition, metricsOf } from '../../api/metrics/exposition.ts';
import { isFeatureConfigured } from '../../config/features/feature-settings.ts';
import { FEATURE_NAMES } from '../../config/features/index.ts';
import type {
  FeatureRequest,
  HostMessage,
  MemberSetup,
  SerializedReply,
  StateMessage,
} from '../../core/model/feature-messages.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import type { Clock } from '../../ports/clock.ts';
import type { FeatureApi } from '../../ports/feature-api.ts';
import type { Log } from '../../ports/log.ts';
import { deadlineIn, within } from '../../system/deadline.ts';
import { logProblem } from '../log/log-problem.ts';
import { steadyMs } from '../supervise/restart-delay.ts';
import { failure, type HostLimits, HostProcess } from './host-process.ts';
import { endLeftoverHost, recordHost } from './leftover-host.ts';
import { RestartLoop } from './restart-loop.ts';

export interface FeatureHostOptions {
  /** The host's main module. */
  readonly program: string;
  readonly labels: { readonly scope: string; readonly name: string };
  /** Its fields must keep their identity while they are unchanged. */
  readonly setup: () => MemberSetup;
  readonly state: () => Pick<StateMessage, 'status' | 'server'>;
  readonly onReload?: () => void;
  /** Called after each HA cycle, even while no host is running. */
  readonly onCycle?: () => void;
  readonly log: Log;
  readonly clock: Clock;
  readonly limits?: HostLimits;
}

const LIMITS: HostLimits = { silenceMs: 20_000, heapMiB: 256 };
/** An unchanged state is sent this often, which shows that the host responds. */
const CHECK_EVERY_MS = 5_000;
/** The host computes its metrics only for a scrape. Scrapes share them for this long. */
const METRICS_AGE_MS = 1_000;
/** A scrape gets the previous metrics if the host takes longer. */
const METRICS_WAIT_MS = 1_000;
/** A host that only served requests exits after this long without one. */
const IDLE_MS = 300_000;
const RESTART_FIRST_MS = 250;
const RESTART_MAX_MS = 30_000;

export const HOST_METRICS = [
  metricsOf<Health>('kornak', 'gauge')('feature_host_up', '1 if the feature host is running.', ({ isUp }) => isUp),
  metricsOf<Health>('kornak', 'counter')(
    'feature_host_restarts_total',
    'Unexpected exits of the feature host.',
    ({ exits }) => exits,
  ),
];

interface Health {
  readonly isUp: boolean;
  readonly exits: number;
}

/** The state of the running host. */
interface Run {
  readonly host: HostProcess;
  readonly startedMs: number;
  sent?: {
    readonly setup: MemberSetup;
    readonly state: ReturnType<FeatureHostOptions['state']>;
    readonly atMs: number;
  };
  metrics: string;
  metricsAtMs: number;
  /** Scrapes are waiting. `isSent`: the next acknowledgement has their metrics. */
  scrape?: { readonly answered: Promise<void>; readonly settle: () => void; isSent: boolean } | undefined;
  isBusy: boolean;
  /** A state was not sent, because the last one was unacknowledged. */
  hasSkipped?: boolean;
}

export class FeatureHost implements FeatureApi {
  readonly #options: FeatureHostOptions;
  readonly #logLines = new Allowance(200, 50);
  readonly #loop = new RestartLoop();
  #run: Run | undefined;
  #starting: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #usedAtMs = Number.NEGATIVE_INFINITY;
  #restart: { readonly atMs: number; readonly why: string } | undefined;
  #failures = 0;
  #exits = 0;
  #isClosed = false;

  constructor(options: FeatureHostOptions) {
    this.#options = options;
  }

  /** Call it after each HA cycle. The work is deferred, so that it never runs inside the cycle. */
  wake(): void {
    this.#options.onCycle?.();
    if (this.#run !== undefined || this.#isWanted()) this.#checkIn(0);
  }

  /** Why the host last exited, while it keeps restarting. */
  get failure(): string | undefined {
    return this.#loop.reasonAt(this.#options.clock.bootMs());
  }

  has(feature: string): boolean {
    return FEATURE_NAMES.some((name) => name === feature);
  }

  async call(request: FeatureRequest, budgetMs: number): Promise<SerializedReply> {
    const { clock } = this.#options;
    const deadline = deadlineIn(clock, budgetMs);
    this.#usedAtMs = clock.bootMs();
    this.#check();
    if (this.#starting !== undefined) await within(this.#starting, deadline);
    const detail = this.#restart?.why ?? 'it is starting or stopping';
    if (this.#run === undefined) return failure(503, HOST_ERRORS.unavailable({ detail }));
    return this.#run.host.call(request, Math.round(deadline.atMs - clock.bootMs()));
  }

  async metrics(): Promise<string> {
    if (this.#run !== undefined) await this.#fetchMetrics(this.#run);
    if (this.#run === undefined && !this.#isWanted()) return '';
    const health = { isUp: this.#run !== undefined, exits: this.#exits };
    return exposition(HOST_METRICS, health, this.#options.labels) + (this.#run?.metrics ?? '');
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#stop();
  }

  async #fetchMetrics(run: Run): Promise<void> {
    const { clock } = this.#options;
    if (clock.bootMs() - run.metricsAtMs < METRICS_AGE_MS) return;
    if (run.scrape === undefined) {
      let settle = (): void => undefined;
      const answered = new Promise<void>((resolve) => (settle = resolve));
      // A host that hangs delays only the scrapes of the first second.
      const limited = within(answered, deadlineIn(clock, METRICS_WAIT_MS));
      run.scrape = { answered: limited, settle, isSent: false };
    }
    const { answered } = run.scrape;
    this.#check();
    await answered;
  }

  #isWanted(): boolean {
    const { setup, clock } = this.#options;
    if (clock.bootMs() - this.#usedAtMs < IDLE_MS || this.#run?.isBusy === true) return true;
    const sources = setup();
    return FEATURE_NAMES.some((name) => isFeatureConfigured(sources, name));
  }

  #checkIn(delayMs: number): void {
    clearTimeout(this.#timer);
    if (!this.#isClosed) this.#timer = setTimeout(() => this.#check(), delayMs);
  }

  #check(): void {
    if (this.#isClosed) return;
    try {
      if (!this.#isWanted()) return this.#stop();
      const waitMs = (this.#restart?.atMs ?? 0) - this.#options.clock.bootMs();
      this.#checkIn(waitMs > 0 ? waitMs : CHECK_EVERY_MS);
      if (this.#run !== undefined) this.#sendState(this.#run);
      else if (waitMs <= 0) this.#starting ??= this.#start().finally(() => (this.#starting = undefined));
    } catch (error) {
      logProblem(this.#options.log, 'ERROR', HOST_ERRORS.unavailable({ detail: reasonOf(error) }));
    }
  }

  async #start(): Promise<void> {
    const { program, setup, clock, limits = LIMITS } = this.#options;
    const { stateDir } = setup();
    try {
      // The record is only a fallback for a hung host, so a full or failing disk does not prevent the start.
      await endLeftoverHost(stateDir, clock).catch(() => undefined);
      if (this.#isClosed) return;
      const host = new HostProcess([program, stateDir], limits, {
        onMessage: (message) => this.#receive(run, message),
        onExit: (why) => this.#run === run && this.#failed(why),
      });
      const run: Run = { host, startedMs: clock.bootMs(), metrics: '', metricsAtMs: -Infinity, isBusy: false };
      this.#run = run;
      this.#restart = undefined;
      this.#sendState(run);
      void recordHost(stateDir, host.pid).catch(() => undefined);
    } catch (error) {
      this.#failed(reasonOf(error));
    }
  }

  #stop(): void {
    this.#run?.host.stop();
    this.#run = undefined;
  }

  #failed(why: string): void {
    const { clock, log } = this.#options;
    const isSteady = this.#run !== undefined && clock.bootMs() - this.#run.startedMs >= steadyMs;
    this.#failures = isSteady ? 1 : this.#failures + 1;
    this.#exits += 1;
    this.#loop.noteExit(why, clock.bootMs());
    this.#run = undefined;
    const delayMs = backOffMs(this.#failures, RESTART_FIRST_MS, RESTART_MAX_MS);
    this.#restart = { atMs: clock.bootMs() + delayMs, why };
    logProblem(log, 'WARNING', HOST_ERRORS.exited({ detail: why, seconds: delayMs / 1000 }));
    this.#checkIn(delayMs);
  }

  #sendState(run: Run): void {
    run.hasSkipped = !run.host.acceptsState;
    if (run.hasSkipped) return;
    const { sent } = run;
    const setup = this.#options.setup();
    const state = this.#options.state();
    const atMs = this.#options.clock.bootMs();
    const isNewSetup = sent?.setup.local !== setup.local || sent.setup.shared !== setup.shared;
    const skipsMetrics = run.scrape === undefined;
    const isRecent = !isNewSetup && atMs - sent.atMs < CHECK_EVERY_MS;
    if (skipsMetrics && isRecent && isDeepStrictEqual(sent.state, state)) return;
    if (run.scrape !== undefined) run.scrape.isSent = true;
    run.sent = { setup, state, atMs };
    run.host.sendState({ kind: 'state', setup: isNewSetup ? setup : undefined, ...state, skipsMetrics });
  }

  #receive(run: Run, message: Exclude<HostMessage, { kind: 'reply' }>): void {
    if (message.kind === 'reload') return this.#options.onReload?.();
    if (message.kind === 'ack') {
      if (run.scrape?.isSent === true) {
        run.metrics = message.metrics;
        run.metricsAtMs = this.#options.clock.bootMs();
        run.scrape.settle();
        run.scrape = undefined;
      }
      run.isBusy = message.isBusy;
      // The state may have changed while the last one was unacknowledged.
      if (this.#run === run && run.hasSkipped === true) this.#checkIn(0);
      return;
    }
    const suppressed = message.level === 'DEBUG' ? 0 : this.#logLines.take(performance.now());
    if (suppressed === undefined) return;
    this.#options.log.log(
      message.level,
      message.text,
      suppressed === 0 ? message.fields : { ...message.fields, suppressed },
    );
  }
}
