// One run of the demo, from startup to the verdict.
import { setTimeout as sleep } from 'node:timers/promises';
import { type ActionContext, perform } from './actions.ts';
import { DemoCluster } from './demo-cluster.ts';
import { type DemoHome, prepareHome } from './demo-home.ts';
import type { DemoOptions } from './options.ts';
import type { Picture, ShownEvent } from './picture.ts';
import type { Action } from './script.ts';
import { seconds } from './screen.ts';
import { DEMO_ERRORS } from '../errors/demo.ts';
import { StartError } from '../local/start-error.ts';
import { removeStateDirectory } from './state-directory.ts';
import { countStreaming, isRecovered, type Outcome, type Verdict } from './verdict.ts';
import type { View } from './view.ts';

export interface DemoRun {
  readonly options: DemoOptions;
  readonly view: View;
  /** Actions from the script and from key presses. */
  readonly actions: ActionQueue;
  /** Aborted when the demo must stop immediately. */
  readonly interrupted: AbortSignal;
}

export type DemoEnd =
  | { readonly kind: 'verdict'; readonly verdict: Verdict }
  | { readonly kind: 'not started'; readonly error: StartError };

const WRITE_OUTAGE_MAX_MS = 30_000;
/** A cluster that accepts writes gets more time, because crash recovery and pg_rewind are slow on a busy machine. */
const RECOVERS_WITHIN_MS = 120_000;
const VERIFIES_WITHIN_MS = 15_000;
/** After Ctrl-C, do not wait for a failover. */
const VERIFIES_AFTER_INTERRUPT_WITHIN_MS = 1_500;
const POLL_MS = 250;
const EVENTS_MAX = 200;

/** A first-in, first-out queue of actions. */
export class ActionQueue {
  readonly #waiting: Action[] = [];
  #wake: (() => void) | undefined;
  #closed = false;

  push(action: Action): void {
    this.#waiting.push(action);
    this.#wake?.();
  }

  /** Ends the demo after the queued actions. */
  close(): void {
    this.#closed = true;
    this.#wake?.();
  }

  async next(signal: AbortSignal): Promise<Action> {
    while (!signal.aborted) {
      const action = this.#waiting.shift();
      if (action !== undefined) return action;
      if (this.#closed) break;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        signal.addEventListener('abort', () => resolve(), { once: true });
      });
    }
    return { kind: 'quit' };
  }
}

export async function runDemo(run: DemoRun): Promise<DemoEnd> {
  try {
    const home = await prepareHome(run.options);
    return await new Demo(run, home).run();
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    return { kind: 'not started', error };
  }
}

class Demo {
  readonly #run: DemoRun;
  readonly #home: DemoHome;
  readonly #cluster: DemoCluster;
  readonly #events: ShownEvent[] = [];
  readonly #startedMs = performance.now();
  readonly #startedAt = Date.now();
  #activity = 'preparing';
  #connection: string | undefined;

  constructor(run: DemoRun, home: DemoHome) {
    this.#run = run;
    this.#home = home;
    this.#cluster = new DemoCluster({
      home,
      onEvent: (source, text, wallAt) => this.#report(source, text, wallAt),
      onActivity: (text) => this.#setActivity(text),
    });
  }

  async run(): Promise<DemoEnd> {
    const { view, interrupted } = this.#run;
    view.begin(() => this.#picture());
    try {
      await this.#cluster.start(interrupted);
      if (interrupted.aborted) throw new StartError(DEMO_ERRORS.interrupted());
      const { direct, proxied } = this.#home.connections;
      this.#connection = this.#cluster.proxies?.writer === undefined ? direct : proxied;
      this.#cluster.writer.ledger.measureFrom(performance.now());
      this.#setActivity(`the cluster is ready after ${seconds(this.#sinceStartMs(), 1)}`);
      await this.#performAll();
      return { kind: 'verdict', verdict: await this.#judge() };
    } finally {
      await this.#end();
    }
  }

  /** Always stops the cluster, even if the view fails. */
  async #end(): Promise<void> {
    try {
      this.#run.view.end();
      this.#setActivity('stopping everything');
    } finally {
      await this.#cluster.stop();
    }
    const { kept, path } = this.#home;
    if (kept) this.#report('demo', `the cluster is kept in ${path}; start the demo with the same options to resume it`);
    else await removeStateDirectory(path);
  }

  async #performAll(): Promise<void> {
    const { actions, interrupted } = this.#run;
    const context: ActionContext = {
      cluster: this.#cluster,
      restapiPassword: this.#home.record.passwords.restapi,
      report: (source, text) => this.#report(source, text),
      signal: interrupted,
    };
    while (true) {
      const action = await actions.next(interrupted);
      if (action.kind === 'quit') return;
      await perform(action, context);
    }
  }

  /** Waits for the cluster to recover, unless interrupted, and then checks that every acknowledged row exists. */
  async #judge(): Promise<Verdict> {
    this.#setActivity('waiting for every replica to stream');
    const outcome = await this.#awaitRecovery();
    this.#setActivity('checking that every acknowledged row exists');
    const { writer } = this.#cluster;
    const outageMs = writer.ledger.longestGapMs(performance.now());
    const proxied = this.#cluster.proxies?.writer;
    const writers = proxied === undefined ? [writer] : [writer, proxied];
    await Promise.all(writers.map((each) => each.stop()));
    const deadline = this.#verifyDeadline();
    const counts = await Promise.all(writers.map((each) => each.verify(deadline)));
    const known = counts.reduce<number>((sum, count) => sum + (count ?? 0), 0);
    const lost = known === 0 && counts.includes(undefined) ? undefined : known;
    // Refresh the state for the final screen.
    await this.#cluster.watch.poll();
    return {
      recovered: isRecovered(outcome),
      outageMs,
      acknowledged: writer.ledger.count,
      lost,
      errors: (proxied ?? writer).failureCount,
      ...countStreaming(outcome),
    };
  }

  async #awaitRecovery(): Promise<Outcome> {
    const startMs = performance.now();
    let servedMs = startMs;
    while (true) {
      const outcome = await this.#cluster.outcome();
      const nowMs = performance.now();
      if (outcome.acknowledgedBy !== undefined) servedMs = nowMs;
      const isLate = nowMs - servedMs >= WRITE_OUTAGE_MAX_MS || nowMs - startMs >= RECOVERS_WITHIN_MS;
      if (isRecovered(outcome) || isLate || this.#run.interrupted.aborted) return outcome;
      await sleep(POLL_MS);
    }
  }

  #verifyDeadline(): AbortSignal {
    const { interrupted } = this.#run;
    if (interrupted.aborted) return AbortSignal.timeout(VERIFIES_AFTER_INTERRUPT_WITHIN_MS);
    return AbortSignal.any([interrupted, AbortSignal.timeout(VERIFIES_WITHIN_MS)]);
  }

  #picture(): Picture {
    const { writer, watch } = this.#cluster;
    const nowMs = performance.now();
    return {
      sinceStartMs: this.#sinceStartMs(),
      activity: this.#activity,
      members: watch.picture(),
      events: this.#events,
      connection: this.#connection,
      dashboard: this.#cluster.dashboard.login,
      writer: {
        writesTo: writer.writesTo,
        acknowledged: writer.ledger.count,
        ratePerSecond: writer.ledger.ratePerSecond(nowMs),
        presentOutageMs: writer.isStopped ? undefined : writer.ledger.presentOutageMs(nowMs),
        lastOutageMs: writer.ledger.lastOutage?.gapMs,
        lost: writer.lostCount,
        proxyErrors: this.#cluster.proxies?.writer?.failureCount,
      },
    };
  }

  #setActivity(text: string): void {
    this.#activity = text;
    this.#report('demo', text);
  }

  /** Agent events arrive late because they are polled, so they have their own timestamp. */
  #report(source: string, text: string, wallAt?: string): void {
    const atMs = wallAt === undefined ? this.#sinceStartMs() : Date.parse(wallAt) - this.#startedAt;
    const event = { atMs, source, text };
    this.#events.push(event);
    this.#events.sort((a, b) => a.atMs - b.atMs);
    if (this.#events.length > EVENTS_MAX) this.#events.shift();
    this.#run.view.event(event);
  }

  #sinceStartMs(): number {
    return performance.now() - this.#startedMs;
  }
}
