// Runs the HA loop until a plan exits. All I/O uses the ports, so the simulation runs the same code.
import { journalEntries } from '../core/layout/journal.ts';
import { encodeMember } from '../core/layout/member-key.ts';
import { EXIT_UPGRADE } from '../core/model/exit-upgrade.ts';
import { initialMemory } from '../core/model/memory.ts';
import type { MemberData } from '../core/model/cluster.ts';
import type { PostmasterId } from '../core/model/local-postgres.ts';
import type { Observation, Self } from '../core/model/observation.ts';
import type { Decision, StepKind } from '../core/model/plan.ts';
import { known } from '../core/model/seen.ts';
import { noteReadLag } from '../core/model/read-lag.ts';
import type { CycleTiming, Snapshot } from '../core/model/snapshot.ts';
import type { Keys } from '../core/layout/keys.ts';
import { type Problem, problemFields } from '../errors/problem.ts';
import type { RefuseConfig } from '../core/config-change/new-refusals.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import { BUDGETS } from './budgets.ts';
import { OperatorRequests } from './operator/operator-requests.ts';
import type { StepContext } from './execute/step-context.ts';
import { execute, type Undone } from './execute/index.ts';
import { ElectionShortcut } from './election-shortcut.ts';
import { renewalPace } from './lease/lease-times.ts';
import { type Decide, Loop } from './loop.ts';
import { observe } from './observe.ts';
import { type ReviewConfig, ErrorReporter } from './cluster/error-reporter.ts';
import { type Parts, type RuntimePorts, wire } from './wiring.ts';
import { decisionLines, type LastLogged } from './decision-log.ts';
import { LIMITS } from '../core/decide/context/limits.ts';
import { loginTargets, unreachedLeader } from '../core/decide/questions/replica/login-targets.ts';
import { collationContext } from '../core/decide/questions/server/collation-context.ts';

const EXIT_BROKEN = 70;
/** Bounds the repeats of one observation. A restore has fewer phases than this. */
const REPEATS_MAX = 5;

/** Steps whose transaction compares or writes the member key. */
const WRITES_MEMBER: ReadonlySet<StepKind> = new Set(['putVote', 'withdrawVote', 'releaseKey']);

export interface RuntimeOptions {
  readonly self: Self;
  readonly keys: Keys;
  readonly decide: Decide;
  /** Produces further warnings about a valid dynamic configuration. */
  readonly reviewConfig?: ReviewConfig | undefined;
  readonly refuseConfig?: RefuseConfig | undefined;
  /** Reloads the local configuration file. */
  readonly onReload?: (() => void) | undefined;
  /** Called once, when a plan exits or after an internal error (code 70). The runtime has stopped by then. */
  readonly onExit: (code: number, why: string) => void;
}

export interface Runtime {
  start(): void;
  readonly runtimeApi: RuntimeApi;
  /** Ends the wait between two cycles. */
  wake(reason: string): void;
  /** Resolves when clients no longer wait for a change of leader, and after a few seconds at the latest. */
  standBack(): Promise<void>;
  /** Resolves when the runtime has exited. */
  requestShutdown(): Promise<void>;
  /** Exits and leaves PostgreSQL running for the next agent. A refusal is logged. */
  requestUpgrade(): void;
}

export function createRuntime(ports: RuntimePorts, options: RuntimeOptions): Runtime {
  return new Agent(ports, options);
}

class Agent implements Runtime {
  readonly runtimeApi: OperatorRequests;
  private readonly options: RuntimeOptions;
  private readonly parts: Parts;
  private readonly context: StepContext;
  private readonly loop: Loop;
  private readonly shortcut = new ElectionShortcut();
  private postmaster: PostmasterId | undefined;
  private isStalled = false;
  private restoreRevision: number | undefined;
  private undone: Undone | undefined;
  private memberValue: { readonly data: MemberData; readonly text: string } | undefined;
  private cycle = 0;
  private lastLogged: LastLogged | undefined;
  private lastCluster: Snapshot['lastCluster'];
  private readonly reporter: ErrorReporter;
  private exited = false;
  private readonly onExited: (() => void)[] = [];

  constructor(ports: RuntimePorts, options: RuntimeOptions) {
    this.options = options;
    const wake = (reason: string): void => {
      this.wake(reason);
    };
    const broken = (problem: Problem): void => {
      this.exit(EXIT_BROKEN, problem.message, problem);
    };
    this.parts = wire(ports, options, {
      wake,
      broken,
      postmaster: () => this.postmaster,
      isStalled: () => this.isStalled,
    });
    this.context = {
      ...this.parts,
      exit: (code, why) => {
        this.exit(code, why);
      },
    };
    const warn = (problem: Problem): void => {
      ports.log.log('WARNING', problem.message, problemFields(problem));
    };
    this.reporter = new ErrorReporter(warn, options.reviewConfig);
    this.runtimeApi = new OperatorRequests({
      ...this.parts,
      refuseConfig: options.refuseConfig,
      wake,
      reload: () => options.onReload?.(),
    });
    this.loop = this.makeLoop();
  }

  start(): void {
    this.parts.postgres.onChange((what) => {
      this.shortcut.noteChange();
      this.runtimeApi.expireSnapshot();
      this.wake(what);
    });
    this.parts.mirror.start();
    void this.begin();
  }

  /** The failsafe grants must be loaded before the first decision. */
  private async begin(): Promise<void> {
    const { grants, unsettled } = this.parts;
    // An existing grant file proves that this member has not voted since it was written.
    if (await grants.load()) unsettled.settle('vote');
    if (!this.exited) this.loop.start();
  }

  wake(reason: string): void {
    this.loop.wake(reason);
  }

  standBack(): Promise<void> {
    return this.parts.standBack.wait();
  }

  requestShutdown(): Promise<void> {
    if (this.exited) return Promise.resolve();
    return new Promise((resolve) => {
      this.onExited.push(resolve);
      if (!this.parts.requests.has('shutdown')) this.parts.requests.add({ kind: 'shutdown' }, () => undefined);
      this.wake('shutdown requested');
    });
  }

  requestUpgrade(): void {
    const { requests, log } = this.parts;
    if (!requests.has('upgrade')) requests.add({ kind: 'upgrade' }, ({ text }) => log.log('WARNING', text));
    this.wake('upgrade requested');
  }

  private makeLoop(): Loop {
    const { clock, log } = this.parts;
    return new Loop(
      {
        clock,
        log,
        decide: this.options.decide,
        observe: () => this.observe(),
        onDecision: (observation, decision) => {
          this.applyDecision(observation, decision);
        },
        execute: (decision) => this.executePlan(decision),
        onCycle: (observation, decision, timing) => {
          this.shortcut.keep(observation, decision.plan, this.undone === undefined);
          this.show(observation, decision, timing);
        },
        quietMs: () => this.quietMs(),
        onBroken: (why) => {
          this.exit(EXIT_BROKEN, why);
        },
      },
      initialMemory(clock.bootMs()),
    );
  }

  private async observe(): Promise<Observation> {
    if (this.parts.jobs.ended() !== undefined) this.shortcut.noteChange();
    const unchanged = this.shortcut.take(this.parts.clock.bootMs());
    let observation = await observe(this.parts, this.undone?.step.kind, unchanged);
    for (let repeats = 0; repeats < REPEATS_MAX && this.mayPredateRestore(observation); repeats += 1)
      observation = await observe(this.parts, this.undone?.step.kind);
    this.postmaster = observation.postgres.postmaster;
    const volumes = known(observation.postgres.health.storage) ?? [];
    this.isStalled = volumes.some(({ state }) => state === 'stalled');
    return observation;
  }

  /** A restore replaces a stopped server's data and then changes its key. That key must not be combined with the old data. */
  private mayPredateRestore({ postgres }: Observation): boolean {
    const before = this.restoreRevision;
    this.restoreRevision = this.parts.mirror.get(this.parts.keys.restore)?.modRevision;
    return postgres.postmaster === undefined && this.restoreRevision !== before;
  }

  /** Applies and logs the parts of a decision that must take effect before its first step. */
  private applyDecision(observation: Observation, decision: Decision): void {
    const { callbacks, history, jobs, keeper, leaderWatch, log, grants, heartbeat } = this.parts;
    this.reporter.check(observation.cluster);
    this.parts.standBack.note(observation);
    keeper.judge(decision.plan.verdict, observation.nowMs);
    grants.judge(decision.plan.grant);
    // Announce a planned stop before replicas can notice it.
    heartbeat.say(decision.plan.heartbeat);
    if (decision.plan.watch !== 'as before') leaderWatch.watch(decision.plan.watch);
    if (observation.ended !== undefined) jobs.noted(observation.ended);
    history.add(decision.events);
    for (const call of decision.plan.callbacks ?? []) callbacks.call(call);
    const { lines, last } = decisionLines(decision, this.lastLogged, observation.nowMs);
    this.lastLogged = last;
    for (const { level, text, fields } of lines) log.log(level, text, fields);
  }

  private async executePlan({ plan }: Decision): Promise<Undone | undefined> {
    const { publisher, probes, agentChecks, inspector } = this.parts;
    probes.ask(plan.probe);
    agentChecks.keep(plan.checkAgents);
    inspector.ask(plan.inspect);
    this.context.postgres.countLocks?.(plan.countsLocks === true);
    this.context.postgres.noteLeaderTimeline?.(plan.leaderTimeline);
    if (plan.archive !== undefined) this.context.postgres.useArchive?.(plan.archive);
    const memberValue = plan.publish && this.encode(plan.publish);
    if (plan.steps.some((step) => step.kind === 'exit')) await publisher.publishFinal(memberValue);
    // Publish before the steps run, unless one of them uses the member key itself.
    const isFirst = !plan.steps.some((step) => WRITES_MEMBER.has(step.kind));
    if (isFirst) publisher.publish(memberValue);
    this.wakePeers(plan);
    this.undone = await execute(plan.steps, this.context);
    // A release has published a later state than the plan's.
    const hasReleased = this.undone === undefined && plan.steps.some((step) => step.kind === 'releaseKey');
    if (!isFirst && !this.exited) publisher.publish(hasReleased ? undefined : memberValue);
    return this.undone;
  }

  private wakePeers({ wakePeers = [] }: Decision['plan']): void {
    for (const { apiUrl } of wakePeers) void this.parts.peers.wake(apiUrl, BUDGETS.wakeup);
  }

  /** Caches the encoding. The core returns the same object while the data is unchanged. */
  private encode(data: MemberData): string {
    if (this.memberValue?.data !== data) this.memberValue = { data, text: encodeMember(data) };
    return this.memberValue.text;
  }

  private show(observation: Observation, decision: Decision, timing: CycleTiming): void {
    this.cycle += 1;
    const { clock, contact, history, config, keys, mirror } = this.parts;
    const atMs = clock.bootMs();
    const answeredMs = contact.lastAnswerMs();
    const { cluster, wallMs, nowMs } = observation;
    if (cluster.kind === 'seen')
      this.lastCluster = { view: cluster.value, atMs: Math.max(cluster.atMs, answeredMs ?? 0) };
    const { settingsTest } = decision.memory;
    const snapshot: Snapshot = {
      observation,
      rule: decision.rule,
      why: decision.why,
      problem: decision.problem,
      atMs,
      timing,
      cycle: this.cycle,
      events: history.recent(),
      clusterEvents: () => journalEntries(keys.events, mirror.journalKeys()),
      config: config(),
      lastCluster: this.lastCluster,
      readLag: noteReadLag(this.runtimeApi.snapshot()?.readLag, observation, config().loopWaitMs),
      healing: decision.memory.healing,
      unreadySlots: decision.memory.slots.readiness?.unready,
      mayBeReplaced: decision.plan.mayBeReplaced === true,
      isReinitializing: decision.memory.reclone?.cause === 'reinitialize',
      testsSettingsUntilMs: settingsTest && (settingsTest.endedMs ?? Infinity) + LIMITS.settingsLoadMs,
      member: decision.memory.published?.data,
      storeSeenAtS: answeredMs === undefined ? 0 : Math.floor((wallMs - (nowMs - answeredMs)) / 1_000),
    };
    this.runtimeApi.show(snapshot, decision.memory.bootstrapRequest);
    this.informFitnessChecks(observation);
  }

  private informFitnessChecks(observation: Observation): void {
    const { cluster, self, job } = observation;
    if (cluster.kind !== 'seen') return;
    this.parts.postgres.collations?.noteCluster(collationContext(cluster.value, self.name));
    if (cluster.value.leader !== undefined && job === undefined)
      this.parts.postgres.logins?.consider(() => loginTargets(observation), unreachedLeader(observation));
  }

  /** The core must decide again well before its verdict becomes too old for renewals. */
  private quietMs(): number {
    const { loopWaitMs } = this.parts.config();
    const lease = this.parts.keeper.state();
    return lease.kind === 'held' ? Math.min(loopWaitMs, renewalPace(lease.ttlMs).verdictAgeMaxMs / 2) : loopWaitMs;
  }

  private exit(code: number, why: string, problem?: Problem): void {
    if (this.exited) return;
    this.exited = true;
    const { history, keeper, leaderWatch, log, mirror, publisher, heartbeat, vacancy, suspension } = this.parts;
    this.loop.stop();
    for (const part of [mirror, vacancy, publisher, history, leaderWatch, heartbeat, suspension]) part.stop();
    // Leave the guard unchanged. If it is armed, it fences unless another agent adopts the lease in time.
    keeper.release();
    log.log(
      code === 0 || code === EXIT_UPGRADE ? 'INFO' : 'ERROR',
      `exit ${code}: ${why}`,
      problem && problemFields(problem),
    );
    this.options.onExit(code, why);
    for (const resolve of this.onExited) resolve();
  }
}
