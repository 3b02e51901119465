// Prepares a planned stop while the primary still serves: its successor warms its cache, and it writes its dirty pages.
// That only shortens the clients' wait, so a step that fails or runs out of time ends with a warning.
import { failed, type Result, succeeded } from '../../core/basics/result.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { isDamaged } from '../../core/model/fitness.ts';
import { durationText } from '../../core/model/units.ts';
import { CACHE_ERRORS } from '../../errors/features/cache.ts';
import type { Warning } from '../../errors/problem.ts';
import { allEnded } from '../../system/all-ended.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client, ClusterReading, Observer } from '../client.ts';
import { callFeature } from '../feature-client.ts';
import { followsLeader, isRunningPrimary } from '../members/roles.ts';
import { promotableStandbys } from '../members/roles.ts';
import { operatorOrigin } from '../operator-identity.ts';
import { tryRead } from '../read-cluster.ts';
import {
  type Preparation,
  PREPARATION_API,
  type PreparationStep,
  REPEAT_MS,
  STEP_MS,
  UNPREPARED,
} from './preparation-api.ts';
import { requestedVerdict, type Verdict } from './renewed-verdict.ts';

export interface PlannedStop {
  readonly cluster: string;
  readonly view: ClusterView;
  /** The members that may take over. None for a restart. */
  readonly successors?: readonly Member[];
}

export interface PreparationOptions {
  readonly observer: Observer;
  /** Called at each poll, once a step has taken a while. */
  readonly onLongWait?: (() => void) | undefined;
  /** The caller's own check after the long steps. It may wait, and throws if the primary must not stop. */
  readonly recheck?: (() => Promise<void>) | undefined;
  /** Called before the primary stops. */
  readonly onWarning?: ((warning: Warning) => void) | undefined;
}

type Access = Pick<Client, 'callApi' | 'dcs'>;

const CALL_MS = 10_000;
/** The member delays its answer while the step runs. */
const POLL_MS = 20;
const LONG_WAIT_MS = 10_000;
const FAILURES_MAX = 3;
const RETRY_MS = 1_000;
/** A verdict runs doctor on all members, so it is not repeated often. */
const VERDICT = { pollMs: 5_000, limitMs: 30_000 };
/** The checkpoints leave room in the WAL segment for about 5 s of writes. After that, a shutdown would pad a whole new segment. */
const STALE_MS = 2_000;

const WORDS: Readonly<Record<PreparationStep, { readonly doing: string; readonly undone: string }>> = {
  warming: { doing: 'warming the cache of', undone: 'may have a cold cache' },
  checkpoints: { doing: 'writing the dirty pages of', undone: 'may be slow to stop' },
};

/**
 * Returns the cluster as it is afterwards, or undefined if the leader cannot prepare. Ends early if the leader becomes unfit. Throws
 * Refusal if the decision to stop it is outdated, because the wait can be long.
 */
export async function prepareStop(
  stop: PlannedStop,
  client: Access,
  options: PreparationOptions,
): Promise<ClusterView | undefined> {
  const leader = leaderMember(stop.view);
  if (leader === undefined || !canPrepare(leader)) return undefined;
  return new PreparationRun(stop, client, options).run(leader);
}

/** A warning for each of the `successors` that the preparation did not cover. There is none without a preparation. */
export function coldSuccessors(
  successors: readonly string[],
  warmed: readonly string[] | undefined,
): readonly Warning[] {
  if (warmed === undefined) return [];
  const reason = `the preparation expected ${warmed.join(' or ')} to take over`;
  return successors
    .filter((name) => !warmed.includes(name))
    .map((name) => ({ message: `${UNPREPARED} ${name} ${WORDS.warming.undone}: ${reason}` }));
}

/** An `onWarning` that also fills `shortfalls`, for the operation's record. The dashboard shows them from there. */
export function collecting(shortfalls: Warning[], { onWarning }: PreparationOptions): (warning: Warning) => void {
  return (warning) => {
    shortfalls.push(warning);
    onWarning?.(warning);
  };
}

function canPrepare({ data }: Member): boolean {
  return data.kornak !== undefined;
}

/** `parent` is the operation of the setup command that runs this one. */
function cancellationOf({ operations }: ClusterReading, parent: string | undefined): string | undefined {
  const caller = operations?.().find(({ id }) => id === parent);
  if (caller === undefined || (caller.state === 'running' && caller.cancelled_by === undefined)) return undefined;
  return `the ${caller.kind} was cancelled`;
}

/** What speaks against the stop now. */
function changeSince(before: ClusterView, view: ClusterView): string | undefined {
  if (view.leader?.name !== before.leader?.name) return `${before.leader?.name} lost the leader lock`;
  if (view.config.value?.paused === true && before.config.value?.paused !== true) return 'the cluster was paused';
  return lostStandby(before, view);
}

function lostStandby(before: ClusterView, view: ClusterView): string | undefined {
  // An unfit leader should hand over in any case.
  if (leaderMember(view)?.data.kornak?.unfit !== undefined) return undefined;
  const ready = readyStandbys(view);
  const lost = readyStandbys(before).find((name) => !ready.includes(name));
  return lost && `${lost} stopped being a healthy standby`;
}

function readyStandbys(view: ClusterView): readonly string[] {
  return promotableStandbys(view)
    .filter(({ data }) => followsLeader(data) && !isDamaged(data))
    .map(({ name }) => name);
}

class PreparationRun {
  #view: ClusterView;
  readonly #stop: PlannedStop;
  readonly #client: Access;
  readonly #options: PreparationOptions;

  constructor(stop: PlannedStop, client: Access, options: PreparationOptions) {
    this.#view = stop.view;
    this.#stop = stop;
    this.#client = client;
    this.#options = options;
  }

  async run(leader: Member): Promise<ClusterView> {
    const { observer, recheck } = this.#options;
    const verdict = this.#isUseful() ? await requestedVerdict(this.#view, this.#client) : undefined;
    await allEnded((this.#stop.successors ?? []).filter(canPrepare).map((member) => this.#step('warming', member)));
    const isComplete = await this.#step('checkpoints', leader);
    const preparedMs = observer.now().getTime();
    await this.#readView();
    if (verdict === undefined && recheck === undefined) return this.#view;
    if (verdict !== undefined) await this.#awaitVerdict(verdict);
    await recheck?.();
    // Checkpoints that fell short would take long again, and the check would then be outdated.
    if (isComplete && observer.now().getTime() - preparedMs > STALE_MS)
      await this.#step('checkpoints', leader, REPEAT_MS);
    await this.#readView();
    return this.#view;
  }

  /** Returns false if the step was skipped or fell short. */
  async #step(step: PreparationStep, member: Member, limitMs = STEP_MS): Promise<boolean> {
    if (!this.#isUseful()) return false;
    const shortfall = await this.#follow(step, member, limitMs);
    if (shortfall === undefined) return true;
    await this.#readView();
    if (this.#isUseful())
      this.#options.onWarning?.({ message: `${UNPREPARED} ${member.name} ${WORDS[step].undone}: ${shortfall}` });
    return false;
  }

  /** Waits briefly until the cluster can spare the leader. */
  async #awaitVerdict(verdict: Verdict): Promise<void> {
    const { observer } = this.#options;
    const endMs = observer.now().getTime() + VERDICT.limitMs;
    while (this.#isUseful()) {
      const reason = await verdict(this.#view);
      if (reason === undefined) return;
      if (observer.now().getTime() >= endMs) throw new Refusal(CACHE_ERRORS.cannotSpare({ reason }));
      observer.progress(`waiting until the cluster is ready: ${reason}`);
      await observer.sleep(VERDICT.pollMs);
      await this.#readView();
    }
  }

  /** Returns why the step is incomplete. */
  async #follow(step: PreparationStep, member: Member, limitMs: number): Promise<string | undefined> {
    const { observer } = this.#options;
    const startMs = observer.now().getTime();
    const doing = `${WORDS[step].doing} ${member.name}`;
    observer.progress(doing);
    let answer = await this.#ask('start', step, member);
    while (answer.kind === 'succeeded' && answer.value.state === 'running') {
      const { progress, fraction } = answer.value;
      observer.progress(progress === undefined ? doing : `${doing}: ${progress}`, fraction);
      const tookMs = observer.now().getTime() - startMs;
      if (tookMs >= LONG_WAIT_MS) this.#options.onLongWait?.();
      if (tookMs >= limitMs) return `it was not ready within ${durationText(limitMs)}`;
      await observer.sleep(POLL_MS);
      answer = await this.#poll(step, member);
      await this.#readView();
      if (!this.#isUseful()) return undefined;
    }
    if (answer.kind === 'failed') return answer.why;
    return answer.value.state === 'done' ? answer.value.shortfall : 'its preparation was interrupted';
  }

  /** One lost answer does not end a step that is running. */
  async #poll(step: PreparationStep, member: Member): Promise<Result<Preparation>> {
    for (let tries = 1; ; tries += 1) {
      const answer = await this.#ask('follow', step, member);
      if (answer.kind === 'succeeded' || tries === FAILURES_MAX) return answer;
      await this.#options.observer.sleep(RETRY_MS);
    }
  }

  /** Fails if the member does not answer. */
  #ask(route: keyof typeof PREPARATION_API, step: PreparationStep, member: Member): Promise<Result<Preparation>> {
    const call = { ...PREPARATION_API[route], params: { step }, budgetMs: CALL_MS };
    return callFeature(this.#client, member, call).then(succeeded, (error: unknown) => {
      if (error instanceof Refusal) return failed(error.problem.message);
      throw error;
    });
  }

  async #readView(): Promise<void> {
    const reading = await tryRead(this.#stop.cluster, this.#client);
    if ('why' in reading) return;
    const reason = changeSince(this.#stop.view, reading.view) ?? cancellationOf(reading, operatorOrigin().parent);
    if (reason !== undefined) throw new Refusal(CACHE_ERRORS.overtaken({ reason }));
    this.#view = reading.view;
  }

  #isUseful(): boolean {
    const { data } = leaderMember(this.#view) ?? {};
    return isRunningPrimary(data) && data?.kornak?.unfit === undefined;
  }
}
