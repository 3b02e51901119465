// Waits for the verdict before each step of a rolling restart, so that two members are never down at once.
import { isDeepStrictEqual } from 'node:util';
import type { ClusterView } from '../../core/model/cluster.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client, Observer } from '../client.ts';
import { MemberProgress, WaitLimit } from '../members/progress.ts';
import { isDelayed, isSynchronousStandby } from '../members/roles.ts';
import { type ClusterFacts, lockHolder, readFacts } from '../planned-work/facts.ts';
import { type Diagnosis, readDiagnosis } from '../planned-work/findings.ts';
import { successorsOf } from '../planned-work/successors.ts';
import {
  ASK_DOCTOR,
  awaitingRestart,
  type Obstacle,
  obstacle,
  obstacleTo,
  whyNotReady,
} from '../planned-work/verdict.ts';
import { tryRead } from '../read-cluster.ts';
import type { MemberState } from './rolling-order.ts';

export interface HealthCheck {
  readonly cluster: string;
  /** All expected members, including those that currently have no key. */
  readonly names: readonly string[];
  /** The time in which an awaited member makes progress does not count. */
  readonly withinMs: number;
  /** The completed fraction of the rolling restart, for the progress bar. */
  readonly part: number;
  /** Whether the member has yet to restart. If none has, doctor's findings no longer matter. */
  readonly isDue: (member: MemberState) => boolean;
  /** The last result, if no member has been restarted since. One check that agrees with it is enough. */
  readonly earlier?: readonly MemberState[];
}

export interface HealthyCluster {
  readonly view: ClusterView;
  readonly facts: ClusterFacts;
  readonly states: readonly MemberState[];
}

const PACE_MS = 1_000;
/** Doctor queries every member, so it runs once for a step, and then this often while the step waits. */
const DIAGNOSIS_MS = 15_000;
const CHANGING: Obstacle = { reason: 'the state of the members is still changing', fix: ASK_DOCTOR };

/** Waits until two consecutive checks agree, because a pending restart appears shortly after its cause. Throws Refusal on timeout. */
export async function waitUntilHealthy(
  check: HealthCheck,
  client: Client,
  observer: Observer,
): Promise<HealthyCluster> {
  const nowMs = (): number => observer.now().getTime();
  const limit = new WaitLimit(nowMs(), check.withinMs);
  const progress = new MemberProgress();
  let advancing: string | undefined;
  let mark: bigint | undefined;
  let diagnosis: Diagnosis | undefined;
  let diagnosedMs = nowMs();
  // A member that was down during the diagnosis has no findings in it.
  let isCurrent = false;
  const look = async (): Promise<HealthyCluster | Obstacle> => {
    advancing = undefined;
    const reading = await tryRead(check.cluster, client);
    if ('why' in reading) return { reason: reading.why, fix: ASK_DOCTOR };
    const { view } = reading;
    assertRestartable(view);
    const asked = await readFacts(view, client);
    const leaderLsn = lockHolder(asked)?.status?.lsn;
    mark ??= leaderLsn;
    const behind = asked.members.filter(({ status }) => (status?.lsn ?? 0n) < (mark ?? 0n)).map(({ name }) => name);
    const facts = { ...asked, ...diagnosis, behind };
    const awaited = facts.members.filter((member) => whyNotReady(member, facts) !== undefined);
    advancing = progress.note(awaited, leaderLsn, nowMs());
    const found = judge(check, view, facts);
    const isWanted =
      'reason' in found ? nowMs() - diagnosedMs > Math.min(DIAGNOSIS_MS, check.withinMs / 2) : !isCurrent;
    if (!isWanted || !memberStates(facts).some(check.isDue)) return found;
    diagnosis = await readDiagnosis(view, client);
    diagnosedMs = nowMs();
    const judged = judge(check, view, { ...asked, ...diagnosis, behind });
    isCurrent = 'states' in judged;
    // For a healthy cluster, the time that doctor takes does not count against the limit.
    limit.isOver(diagnosedMs, isCurrent || advancing !== undefined);
    return judged;
  };
  for (let before = check.earlier; ; await observer.sleep(PACE_MS)) {
    const found = await look();
    if ('states' in found && isDeepStrictEqual(found.states, before)) return found;
    before = 'states' in found ? found.states : undefined;
    const awaited = 'reason' in found ? found : CHANGING;
    if (limit.isOver(nowMs(), advancing !== undefined)) throw notHealthy(awaited, check);
    observer.progress(`waiting until the cluster is ready: ${advancing ?? awaited.reason}`, check.part);
  }
}

function judge({ names, isDue }: HealthCheck, view: ClusterView, facts: ClusterFacts): HealthyCluster | Obstacle {
  const states = memberStates(facts);
  const due = states.filter(isDue);
  const stopping = due.filter(({ isStuck }) => isStuck).map(({ name }) => name);
  const unaware = facts.members.find(
    ({ data, status }) =>
      status?.isTestingSettings === true || (data.kornak?.settings?.revision ?? Infinity) < view.config.revision,
  );
  return (
    obstacleTo({ caution: due.length > 0 ? 'attended' : 'online', expected: names, stopping }, facts) ??
    obstacle(unaware && `${unaware.name} has not validated the new configuration yet`) ?? { view, facts, states }
  );
}

function notHealthy({ reason, fix, missing }: Obstacle, { withinMs }: HealthCheck): Refusal {
  const otherwise =
    missing === undefined ? 'raise --timeout' : `pass --anew if ${missing} has been removed permanently`;
  const problem = CTL_ERRORS.rollingNotHealthy({ seconds: withinMs / 1000, detail: reason });
  return new Refusal({ ...problem, hint: `${fix}, or ${otherwise}` });
}

/** Throws Refusal for what no wait can change. */
export function assertRestartable({ config, members, failover }: ClusterView): void {
  if (failover.value?.scheduledAt !== undefined) throw new Refusal(CTL_ERRORS.rollingSwitchoverScheduled());
  if (config.value?.paused === true) throw new Refusal(CTL_ERRORS.rollingPaused());
  for (const { name, data } of members) {
    const { refused, refusedLocal } = data.kornak?.settings ?? {};
    const why = refused ?? refusedLocal;
    if (why !== undefined) throw new Refusal(CTL_ERRORS.rollingConfigRejected({ name, detail: why }));
  }
}

/** The input for the choice of a step. A member that was not asked is judged by its key, which is enough for a plan. */
export function memberStates(facts: ClusterFacts): readonly MemberState[] {
  const successors = successorsOf(facts);
  const stuck = awaitingRestart(facts);
  return facts.members.map((member) => {
    const { name, data, status } = member;
    return {
      name,
      leads: member === lockHolder(facts),
      mayLead: successors.includes(member),
      isVoter: isSynchronousStandby(member),
      isDelayed: isDelayed(data),
      isStuck: stuck.includes(name),
      startedAt: status?.startedAt ?? '',
      pending: status ? status.pendingRestart : data.pendingRestart && (data.pendingRestartReason ?? {}),
    };
  });
}
