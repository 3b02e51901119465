// One fault, from the writer's first commit until the cluster is healthy again.
import { setTimeout as sleep } from 'node:timers/promises';
import { durationText } from '../../core/model/units.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ShellFor } from '../remote/connections.ts';
import type { UpdateContext } from '../update/observe.ts';
import { FAULTS, possibleLoss, type Survey, type Target } from './faults.ts';
import { measure, type Measurement, memberMoments, type Moment } from './measure.ts';
import { probeSql, surveyCluster, virtualIpMoves } from './observe.ts';
import { RunningScript } from './running-script.ts';
import { type ClusterState, Watcher } from './watcher.ts';
import { RESET_TABLE_SQL, ROWS_SQL, Writer, type WriterPlace } from './writer.ts';
import { WaitLimit } from '../../client/members/progress.ts';

export interface TrialRequest extends Target {
  readonly before: Survey;
  readonly script: string;
  readonly writerPlace: WriterPlace;
  /** A network fault lasts for `minMs`, and until commits resume or `maxMs` has passed. */
  readonly isolation: { readonly minMs: number; readonly maxMs: number };
  readonly signal: AbortSignal;
  readonly report: (text: string) => void;
}

export interface Row extends Measurement, Pick<Target, 'fault'> {
  readonly host: string;
  readonly hadVirtualIp: boolean;
  /** The time of the fault, by its host's clock. */
  readonly wallMs: number;
  readonly protectedMs: number | undefined;
  readonly primaryAfter: string | undefined;
}

/** `after` is the cluster once it was healthy again. */
export type TrialResult = { readonly row: Row } & (
  | { readonly after: Survey; readonly problem?: undefined }
  | { readonly after: Survey | undefined; readonly problem: Problem }
);

const START_MS = 30_000;
/** A former primary may need crash recovery and a rewind. The time in which those make progress does not count. */
const RECOVERY_MS = 600_000;
const WATCH_MS = 200;
const SURVEY_MS = 1_000;
const STAGGER_MS = 50;
const DONE = 'done';

/** Throws KornakError if the fault could not be caused or observed, or the drill is cancelled. The fault is then undone. */
export async function runTrial(request: TrialRequest, context: UpdateContext): Promise<TrialResult> {
  await probeSql(request.before.primary, RESET_TABLE_SQL, context);
  const trial = new Trial(request, { ...context, shellFor: staggered(context.shellFor) });
  return trial.run().finally(() => trial.close());
}

/** Starting ssh blocks this process, which also paces the writer. Many starts at once would be measured as an outage. */
function staggered(shellFor: ShellFor): ShellFor {
  let turn = Promise.resolve();
  return (host) => ({
    ...shellFor(host),
    run(script, timeoutMs) {
      const result = turn.then(() => shellFor(host).run(script, timeoutMs));
      turn = turn.then(() => sleep(STAGGER_MS));
      return result;
    },
  });
}

class Trial {
  readonly #request: TrialRequest;
  readonly #context: UpdateContext;
  readonly #writer: Writer;
  readonly #watcher: Watcher;
  readonly #names: { readonly fault: string; readonly host: string };
  readonly #moments: Moment[] = [];
  #script: RunningScript | undefined;
  #scriptFailure: string | undefined;
  #fault = { atMs: 0, wallMs: 0 };
  #initial: ClusterState | undefined;
  #latest: ClusterState | undefined;
  #protectedMs: number | undefined;

  constructor(request: TrialRequest, context: UpdateContext) {
    this.#request = request;
    this.#context = context;
    this.#names = { fault: request.fault, host: request.host.name };
    this.#writer = new Writer(request.writerPlace);
    this.#watcher = new Watcher(request.witness, context.shellFor);
  }

  async run(): Promise<TrialResult> {
    const { fault, before } = this.#request;
    await this.#prepare();
    await this.#cause();
    const noWrites = FAULTS[fault].isNetwork ? await this.#stayIsolated() : undefined;
    const after = await this.#recover(noWrites === undefined);
    if ('code' in after) return { row: await this.#row(undefined), after: undefined, problem: noWrites ?? after };
    const row = await this.#row(after);
    if (row.lost && possibleLoss(fault, before) === undefined)
      return { row, after, problem: DRILL_ERRORS.commitsLost({ ...this.#names, count: row.lost }) };
    return noWrites === undefined ? { row, after } : { row, after, problem: noWrites };
  }

  close(): void {
    this.#script?.close();
    this.#writer.stop();
    this.#watcher.close();
  }

  async #prepare(): Promise<void> {
    const { name } = this.#request.before.primary;
    const detail = await this.#until(START_MS, WATCH_MS, () => this.#whyNoCommit(0));
    if (detail !== undefined) throw new KornakError(DRILL_ERRORS.noWriter({ detail }));
    const unprotected = await this.#until(START_MS, WATCH_MS, async () => {
      this.#initial = await this.#watcher.state();
      return this.#initial.whyUnprotected;
    });
    const reason = unprotected ?? (this.#initial?.leader === name ? undefined : `${name} is no longer the primary`);
    if (reason !== undefined) throw new KornakError(DRILL_ERRORS.wouldNotSurvive({ ...this.#names, reason }));
  }

  async #cause(): Promise<void> {
    const { host, signal } = this.#request;
    signal.throwIfAborted();
    const script = new RunningScript(this.#context.shellFor(host), `${this.#request.script}\necho ${DONE}`);
    this.#script = script;
    const answer = await script.expect((line) => /^caused ([\d.]+)$/.exec(line)?.[1], START_MS);
    if ('why' in answer) throw new KornakError(DRILL_ERRORS.notCaused({ ...this.#names, detail: answer.why }));
    this.#fault = { atMs: performance.now(), wallMs: Number(answer.value) * 1000 };
    void this.#follow(script);
  }

  /** A switchover may still be refused, and a lost connection ends a network fault early. */
  async #follow(script: RunningScript): Promise<void> {
    const end = await script.expect((line) => line === DONE || undefined, RECOVERY_MS);
    if ('why' in end) this.#scriptFailure = end.why;
  }

  async #stayIsolated(): Promise<Problem | undefined> {
    const { host, isolation } = this.#request;
    const detail = await this.#until(isolation.maxMs, WATCH_MS, async () => {
      await this.#watch(host.name);
      if (this.#elapsedMs() < isolation.minMs) return 'the machine is cut off';
      return this.#whyNoCommit(this.#fault.atMs + isolation.minMs);
    });
    this.#script?.send('');
    this.#moments.push({ afterMs: this.#elapsedMs(), text: `${host.name} was reconnected` });
    if (detail === undefined) return undefined;
    return DRILL_ERRORS.noWrites({ ...this.#names, duration: durationText(isolation.maxMs), detail });
  }

  async #recover(awaitsWriter: boolean): Promise<Survey | Problem> {
    const sinceMs = performance.now();
    let after: Survey | undefined;
    const whyNoCommit = (ms: number): string | undefined => (awaitsWriter ? this.#whyNoCommit(ms) : undefined);
    const isServing = async (): Promise<string | undefined> => (await this.#watch()) ?? whyNoCommit(sinceMs);
    const isHealthy = async (): Promise<string | undefined> => {
      const startMs = performance.now();
      const survey = await surveyCluster(this.#context);
      const whyUnprotected = await this.#watch();
      if ('reason' in survey) return survey.reason;
      after = survey;
      return whyUnprotected ?? whyNoCommit(startMs);
    };
    const limit = new WaitLimit(sinceMs, RECOVERY_MS);
    const reason = (await this.#until(limit, WATCH_MS, isServing)) ?? (await this.#until(limit, SURVEY_MS, isHealthy));
    if (reason === undefined && after !== undefined) return after;
    return DRILL_ERRORS.notRecovered({ ...this.#names, duration: durationText(RECOVERY_MS), reason: reason ?? '' });
  }

  /** Returns why the cluster is not protected. Right after a fault, the members may still describe the primary that has to stop. */
  async #watch(isolated?: string): Promise<string | undefined> {
    const state = await this.#watcher.state(isolated);
    const mustStop = ['switchover', 'switchback', 'postgres'].includes(this.#request.fault);
    const isSame = state.leader === this.#initial?.leader && state.startedAt === this.#initial?.startedAt;
    const why = state.whyUnprotected ?? (mustStop && isSame ? `${state.leader} is still the primary` : undefined);
    if (why === undefined) this.#protectedMs ??= this.#elapsedMs();
    this.#latest = state;
    return why;
  }

  #whyNoCommit(sinceMs: number): string | undefined {
    const { hasEnded, error } = this.#writer;
    if (hasEnded) throw new KornakError(DRILL_ERRORS.noWriter({ detail: error ?? 'its connection or shell ended' }));
    return this.#writer.hasCommittedSince(sinceMs) ? undefined : (error ?? 'the writer is waiting for an answer');
  }

  async #row(after: Survey | undefined): Promise<Row> {
    const { fault, host, before } = this.#request;
    const { atMs: faultMs, wallMs } = this.#fault;
    const commits = [...this.#writer.commits];
    const endMs = performance.now();
    this.#writer.stop();
    const [rows, events, moves] = await Promise.all([
      after && probeSql(after.primary, ROWS_SQL, this.#context),
      this.#watcher.events(),
      virtualIpMoves(this.#context, wallMs, FAULTS[fault].isNetwork && host.name),
    ]);
    const primaryAfter = this.#latest?.leader;
    const moments = [...this.#moments, ...moves, ...memberMoments(events, wallMs, primaryAfter)];
    const surviving = rows && new Set(rows.map(Number));
    return {
      ...measure({ commits, sessions: this.#writer.sessions, faultMs, endMs, surviving, moments }),
      fault,
      host: host.name,
      hadVirtualIp: before.virtualIpHolder === host.name,
      wallMs,
      protectedMs: this.#protectedMs,
      primaryAfter,
    };
  }

  #elapsedMs(): number {
    return performance.now() - this.#fault.atMs;
  }

  /** Repeats `check` until it finds nothing to wait for. At the limit, returns what it found last. */
  async #until(
    limit: WaitLimit | number,
    everyMs: number,
    check: () => Promise<string | undefined> | string | undefined,
  ): Promise<string | undefined> {
    const startMs = performance.now();
    const isOver = (nowMs: number): boolean =>
      typeof limit === 'number' ? nowMs - startMs >= limit : limit.isOver(nowMs, this.#latest?.advancing !== undefined);
    for (;;) {
      this.#request.signal.throwIfAborted();
      const why = await check();
      if (this.#scriptFailure !== undefined)
        throw new KornakError(DRILL_ERRORS.notCaused({ ...this.#names, detail: this.#scriptFailure }));
      if (why === undefined || isOver(performance.now())) return why;
      this.#request.report([why, this.#latest?.advancing].filter(Boolean).join('; '));
      await sleep(everyMs);
    }
  }
}
