// Check A12: whatever stays broken on one machine of three, the other two serve with every acknowledged commit.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { heldBy } from '../database/disk.ts';
import type { PgServer } from '../database/world.ts';
import type { LastingFault } from '../fault/kinds.ts';
import { exceptionFor } from './survival-exceptions.ts';

/** After the last fault and the healthy members' replay, the cluster has this long to serve again. */
const RECOVERY_MS = 60_000;
/** The primary must then keep its role for this long. */
const WATCH_MS = 90_000;
/** The longest time without an acknowledged commit while it does. */
const GAP_MS = 10_000;
const POLL_MS = 100;
/** The cluster must be healthy by then, so that the faults can begin. */
const BEGIN_MS = 300_000;

export interface Survival {
  readonly faults: ReadonlyMap<string, number>;
  /** Undefined if the cluster served. */
  readonly exception: string | undefined;
  /** The longest time without an acknowledged commit, less the healthy members' replay. 0 in an exception. */
  readonly outageMs: number;
}

interface Trial {
  readonly victim: SimMember;
  readonly healthy: readonly SimMember[];
  readonly faults: readonly LastingFault[];
  readonly lastFaultInMs: number;
  readonly backlogMs: number;
  readonly keepsPrimary: boolean;
  readonly beganAsPrimary: boolean;
}

export class SurvivalCheck {
  result: Survival = { faults: new Map(), exception: undefined, outageMs: 0 };
  private readonly cluster: Cluster;
  private hasBegun = false;
  private hasEnded = false;
  private acknowledged = { count: 0, atMs: 0, longestGapMs: 0 };
  private wasAlone = false;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    cluster.agenda.after(
      BEGIN_MS,
      () => this.hasBegun || cluster.checker.fail('I8', 'the cluster never became healthy'),
    );
  }

  isOver(): boolean {
    return this.hasEnded || this.cluster.checker.violation !== undefined;
  }

  begin(trial: Trial): void {
    const { agenda, checker, ledger } = this.cluster;
    this.hasBegun = true;
    this.result = { ...this.result, faults: new Map(trial.faults.map((fault) => [fault, 1])) };
    this.acknowledged = { count: checker.tally.acknowledged, atMs: agenda.nowMs, longestGapMs: 0 };
    const dueMs = agenda.nowMs + trial.lastFaultInMs + trial.backlogMs + RECOVERY_MS;
    let terms = ledger.terms.length;
    const poll = (): void => {
      this.noteCommits(trial);
      this.checkCopies(trial);
      if (agenda.nowMs < dueMs && !trial.keepsPrimary) terms = ledger.terms.length;
      const problem = agenda.nowMs < dueMs ? undefined : this.outage(terms);
      if (problem === undefined && agenda.nowMs < dueMs + WATCH_MS) agenda.after(POLL_MS, poll);
      else this.end(trial, problem ?? this.lastProblem(trial));
    };
    poll();
  }

  private noteCommits({ victim }: Trial): void {
    const { agenda, checker, ledger } = this.cluster;
    const { count, atMs, longestGapMs } = this.acknowledged;
    const hasCommitted = checker.tally.acknowledged > count;
    const isAlone = ledger.sync.leader === victim.name && ledger.sync.voters.length === 0;
    this.wasAlone = isAlone && (this.wasAlone || hasCommitted);
    if (!hasCommitted) return;
    const { nowMs } = agenda;
    this.acknowledged = {
      count: checker.tally.acknowledged,
      atMs: nowMs,
      longestGapMs: Math.max(longestGapMs, nowMs - atMs),
    };
  }

  /** This has no exception. */
  private checkCopies(trial: Trial): void {
    const hasCopy = trial.healthy.some(
      ({ host: { disk } }) => heldBy(disk) !== undefined && disk.files?.isIncomplete !== true,
    );
    if (!hasCopy) this.fail(trial, 'both healthy members have given up their data');
  }

  private outage(terms: number): string | undefined {
    if (this.gapMs() > GAP_MS) return `no commit was acknowledged for ${Math.round(this.gapMs() / 1000)} s`;
    return this.cluster.ledger.terms.length === terms ? undefined : 'the primary did not keep its role';
  }

  private lastProblem({ healthy }: Trial): string | undefined {
    const primary = this.lastLeader()?.host.server;
    if (primary?.role !== 'primary') return 'the leader is no primary';
    if (!this.cluster.checker.hasAllCommits(primary.log())) return 'the primary lacks an acknowledged commit';
    if (primary.files !== primary.host.disk.files) return 'the primary has lost its files';
    const idle = healthy.find(({ host }) => host.server !== primary && !streams(host.server, primary));
    return idle && `${idle.name} does not stream from the primary`;
  }

  private end(trial: Trial, problem: string | undefined): void {
    const { cluster, wasAlone } = this;
    this.hasEnded = true;
    if (problem === undefined) {
      this.result = { ...this.result, outageMs: Math.max(0, this.acknowledged.longestGapMs - trial.backlogMs) };
      return;
    }
    const isPrimary = this.lastLeader() === trial.victim && trial.victim.host.server?.role !== 'standby';
    const exception = exceptionFor({ ...trial, cluster, wasAlone, isPrimary, isServing: this.gapMs() <= GAP_MS });
    if (exception === undefined) this.fail(trial, problem);
    this.result = { ...this.result, exception };
  }

  private gapMs(): number {
    return this.cluster.agenda.nowMs - this.acknowledged.atMs;
  }

  /** In failsafe mode, it continues without the leader lock. */
  private lastLeader(): SimMember | undefined {
    const { members, ledger } = this.cluster;
    return members.find(({ name }) => name === ledger.terms.at(-1)?.name);
  }

  private fail({ victim, faults }: Trial, problem: string): void {
    this.cluster.checker.fail('A12', `${problem} (${victim.name}: ${faults.join(', ')})`);
  }
}

function streams(server: PgServer | undefined, primary: PgServer): boolean {
  return server?.receiver?.status === 'streaming' && server.receiver.target.member === primary.host.name;
}
