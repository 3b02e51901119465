// Checks A13 and A14: after an incident, commits resume if they safely can. Otherwise, following Kornak's advice makes them resume.
import type { RecoveryAdvice } from '../../src/core/explain/recovery-advice.ts';
import { isNeverSync } from '../../src/core/model/sync-tags.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { adviceOf } from '../cluster/recovery-advice.ts';
import type { Incident } from '../options.ts';
import { canStart, couldConfirm, isPresent, isSound, possiblePrimary } from './could-serve.ts';
import type { Survival } from './survival-check.ts';

/** After the last event, and after each step of an operator, the cluster has this long to serve again. */
const RESUME_MS = 90_000;
/** It must have acknowledged a commit in the last part of that time. */
const GAP_MS = 10_000;
/** A member may need its tag removed, a repair and a manual failover. */
const STEPS_MAX = 3;
/** The cluster must be healthy by then, so that the incident can begin. */
const BEGIN_MS = 300_000;

interface Trial {
  readonly incident: Required<Incident>;
  /** Undoes the mishap, if that is possible. */
  readonly repair: () => void;
  readonly steps: (RecoveryAdvice['kind'] | 'reinit')[];
}

export class ResumptionCheck {
  result: Survival = { faults: new Map(), exception: undefined, outageMs: 0 };
  private readonly cluster: Cluster;
  private hasEnded = false;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    cluster.agenda.after(
      BEGIN_MS,
      () => this.result.faults.size > 0 || cluster.checker.fail('I8', 'the cluster never became healthy'),
    );
  }

  isOver(): boolean {
    return this.hasEnded || this.cluster.checker.violation !== undefined;
  }

  begin(incident: Required<Incident>, lastEventInMs: number, repair: () => void): void {
    this.result = { ...this.result, faults: new Map([[incident.mishap, 1]]) };
    this.cluster.agenda.after(lastEventInMs, () => this.watch({ incident, repair, steps: [] }));
  }

  private watch(trial: Trial): void {
    const { agenda, checker } = this.cluster;
    agenda.after(RESUME_MS - GAP_MS, () => {
      const before = checker.tally.acknowledged;
      agenda.after(GAP_MS, () => (checker.tally.acknowledged > before ? this.endServing(trial) : this.judge(trial)));
    });
  }

  private endServing({ steps }: Trial): void {
    this.end(steps.length === 0 ? undefined : `served after advice: ${steps.join(', ')}`);
  }

  private judge(trial: Trial): void {
    const { cluster } = this;
    const waiting = trial.steps.length === 0 ? waitingForTurn(cluster) : undefined;
    if (waiting !== undefined) return this.reinitialize(waiting, trial);
    const possible = possiblePrimary(cluster);
    if (possible !== undefined) return this.fail('A13', `no commits, although ${possible.name} could serve`, trial);
    const exception = exceptionOf(cluster);
    if (exception !== undefined) return this.end(exception);
    const advice = adviceOf(cluster.members.filter((each) => isPresent(cluster, each)));
    if (advice === undefined) return this.fail('A14', 'no commits, and no advice', trial);
    if (trial.steps.length === STEPS_MAX) return this.fail('A14', 'the advice does not end the wait', trial);
    trial.steps.push(advice.kind);
    this.follow(advice, trial);
    this.watch(trial);
  }

  private reinitialize({ agent }: SimMember, trial: Trial): void {
    agent?.askToReinitialize({ force: false, fromLeader: false });
    trial.steps.push('reinit');
    this.watch(trial);
  }

  private follow({ kind, member: name }: RecoveryAdvice, { repair }: Trial): void {
    const { members, operator, checker, trace } = this.cluster;
    trace.note('OPERAT', () => `follows the advice: ${kind} ${name}`);
    if (kind === 'start') repair();
    for (const member of members)
      if (kind === 'untag' && member.name === name) member.tags = { ...member.tags, nofailover: false };
    // The absent members are gone for good, and for that case the plan names the forced failover.
    if (kind !== 'promote' && kind !== 'await') return;
    checker.forcedCandidates.add(name);
    operator.failoverTo(name);
  }

  private end(exception: string | undefined): void {
    this.hasEnded = true;
    this.result = { ...this.result, exception };
  }

  private fail(check: string, problem: string, { incident, steps }: Trial): void {
    const after = steps.length === 0 ? '' : ` after ${steps.join(', ')}`;
    this.cluster.checker.fail(check, `${problem}${after} (${JSON.stringify(incident)})`);
  }
}

/** A standby keeps its copy while another possible synchronous standby is cloned. Its message says how to end that wait. */
function waitingForTurn({ members }: Cluster): SimMember | undefined {
  if (!members.some(({ host, tags }) => host.disk.slowCloneMs !== undefined && !isNeverSync(tags))) return undefined;
  return members.find(({ name, agent }) => agent?.snapshot()?.why.includes(`"kornakctl reinit ${name}"`) === true);
}

/** The outages that no choice of a leader ends. docs/availability/what-can-be-lost.md gives the remedy for each. */
function exceptionOf(cluster: Cluster): string | undefined {
  const { members, options } = cluster;
  const leader = cluster.leader();
  const usable = members.filter((each) => canStart(cluster, each));
  if (usable.length === 0) return 'no member can start';
  const hasPair = usable.some((primary) => members.some((each) => couldConfirm(cluster, primary, each)));
  if (options.isStrict && !hasPair) return 'strict mode has no standby';
  if (leader?.host.server === undefined) return undefined;
  if (!isSound(cluster, leader) || !canStart(cluster, leader)) return 'a broken primary has no successor';
  const hasStandby = members.some((each) => couldConfirm(cluster, leader, each));
  return options.isStrict && !hasStandby ? 'strict mode has no standby' : undefined;
}
