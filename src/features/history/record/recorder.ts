// Decides when the member samples and saves. Sampling never waits for the disk.
import { availableParallelism } from 'node:os';
import { HOUR_MS, MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { problemFields } from '../../../errors/problem.ts';
import { deadlineIn, pause } from '../../../system/deadline.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { CURRENT_TRENDS, type Trends } from '../../health/facts/trends.ts';
import { detailKey } from '../details.ts';
import { StatementDescriber } from '../explain/next-step.ts';
import { rounded, sum } from '../series.ts';
import { Directory } from '../store/directory.ts';
import { HistoryStore } from '../store/store.ts';
import { SLICE_MS, startOf } from '../tiers.ts';
import { explainTrouble } from '../trouble/explain.ts';
import { TroubleWatch } from '../trouble/watch.ts';
import type { Slice } from '../usage.ts';
import { Sampler } from './sampler.ts';
import { SpaceKeeper } from './space.ts';

const TREND_MINUTES = 15;
/** Samples come this long after a full second, so that a timer that fires early does not cause two. */
const OFFSET_MS = 50;
const OUTDATED_STATEMENT = detailKey('schema', 'cached plan must not change result type');

export class Recorder {
  readonly store: HistoryStore;
  readonly space: SpaceKeeper;
  readonly statements: StatementDescriber;
  lacksStatements = false;
  readonly #context: FeatureContext<'history'>;
  readonly #member: LocalMember;
  #askedMs = performance.now();
  #saving: Promise<void> | undefined;
  #saveError: string | undefined;
  #hasRemovedUnparsed = false;
  #minutes: Trends['minutes'] = [];
  #outdatedAt = -Infinity;
  readonly #thisMinute: Slice[] = [];

  constructor(context: FeatureContext<'history'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    this.store = new HistoryStore(new Directory(context.dir, member.runAs));
    this.space = new SpaceKeeper(context.log, member, this.store);
    this.statements = new StatementDescriber(member, this.store);
    context.repeat(SLICE_MS, () => this.#record());
    context.repeat(MINUTE_MS, () => this.space.measure(this.#isOn));
    context.onStop(() => this.#saving);
  }

  /** Why new history stays in memory. */
  get unsaved(): string | undefined {
    if (!this.#context.isConfigured())
      return 'run "kornakctl edit-config --set kornak.history.enabled=true" to keep it';
    return this.space.hasRoom ? this.#saveError : 'its disk is nearly full';
  }

  /** Without any setting, the member records in memory for an hour after a request. Throws if the history is turned off. */
  noteRequest(): void {
    if (!this.#context.settings().isEnabled)
      throw new KornakError(MONITOR_ERRORS.historyOff({ member: this.#context.name }));
    this.#askedMs = performance.now();
  }

  get #isOn(): boolean {
    const context = this.#context;
    const isWanted = context.isConfigured() || performance.now() - this.#askedMs < HOUR_MS;
    return isWanted && context.settings().isEnabled && !context.signal.aborted;
  }

  async #record(): Promise<void> {
    if (!this.#isOn) return;
    const { clock, signal, keys, log } = this.#context;
    const watch = new TroubleWatch({
      keys,
      log,
      explain: (period, signs) => explainTrouble(this.#context, period, signs),
    });
    const sampler = new Sampler(this.#context, this.#member, this.store);
    const verdicts = (): Partial<Trends> => ({
      trouble: watch.trouble,
      silences: watch.silences,
      breakages: watch.breakages,
    });
    CURRENT_TRENDS.set(this.#member, { minutes: [], cores: availableParallelism(), ...verdicts() });
    try {
      for (let at = startOf(Date.now(), SLICE_MS); this.#isOn;) {
        const current = startOf(Date.now(), SLICE_MS);
        await sampler.sample();
        if (current !== at) {
          const { slice, activity } = await sampler.finish(at);
          this.#take(slice);
          void watch.take(slice, activity, (key) => sampler.nameOf(key)).then(() => this.#publish(verdicts()));
        }
        at = current;
        this.lacksStatements = sampler.lacksStatements;
        const delayMs = sampler.everyMs - (Date.now() % sampler.everyMs) + OFFSET_MS;
        await pause(delayMs, deadlineIn(clock, delayMs, signal));
      }
    } finally {
      CURRENT_TRENDS.delete(this.#member);
      this.#minutes = [];
    }
  }

  #take(slice: Slice): void {
    this.store.add(slice);
    this.#saving ??= this.#save(slice.at + SLICE_MS).finally(() => (this.#saving = undefined));
    if (this.#thisMinute.push(slice) === MINUTE_MS / SLICE_MS)
      this.#minutes = [...this.#minutes, minuteOf(this.#thisMinute.splice(0))].slice(-TREND_MINUTES);
    if (slice.is_leader && slice.details?.messages?.[OUTDATED_STATEMENT] !== undefined) this.#outdatedAt = slice.at;
    this.#publish({
      minutes: this.#minutes,
      cores: slice.cores,
      growth: this.space.growth,
      has_outdated_statements: slice.at - this.#outdatedAt < MINUTE_MS || undefined,
    });
  }

  #publish(news: Partial<Trends>): void {
    const trends = CURRENT_TRENDS.get(this.#member);
    if (trends !== undefined) CURRENT_TRENDS.set(this.#member, { ...trends, ...news });
  }

  async #save(endMs: number): Promise<void> {
    try {
      await this.store.coarsen(endMs);
      if (this.#context.isConfigured() && this.space.hasRoom) await this.store.write();
      if (!this.#hasRemovedUnparsed) await this.store.removeUnparsed();
      this.#hasRemovedUnparsed = true;
      this.#saveError = undefined;
    } catch (error) {
      const problem = MONITOR_ERRORS.historyUnsaved({ detail: reasonOf(error) });
      if (this.#saveError === undefined) this.#context.log.log('WARNING', problem.message, problemFields(problem));
      this.#saveError = reasonOf(error);
    }
  }
}

function minuteOf(slices: readonly Slice[]): Trends['minutes'][number] {
  const mean = (valuesOf: (slice: Slice) => readonly number[]): number | undefined => {
    const values = slices.flatMap(valuesOf);
    return values.length === 0 ? undefined : rounded(sum(values) / values.length);
  };
  return {
    cpu_percent: mean(({ charts }) => Object.values(charts.cpuPercent ?? {})),
    memory_percent: mean(({ charts }) => Object.values(charts.memoryPercent ?? {})),
    cpu_sessions: mean(({ waits, sampled_ms: ms }) => (ms === 0 ? [] : [(waits['CPU'] ?? 0) / ms])),
  };
}
