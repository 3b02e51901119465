// Waits until the cluster has a primary, and every running member follows it.
import { followsLeader, isRunningPrimary } from '../../../client/members/roles.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { isKeptForUndo } from '../../../core/model/restore.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BULK_MS, deadlineFor, type Instance, readView } from '../../copies/instance.ts';

const STARTING = 'starting the primary';
const POLL_MS = 50;
/** The longest time in which no member reaches a new state or position, unless one is being cloned. */
const STALL_MS = 600_000;
/** Further clones of one member do not count as progress. */
const CLONES_MAX = 3;
/** A replica that stays this close to the primary without streaming only follows the archive. */
const CAUGHT_UP_BYTES = 64n << 20n;
const STATES_MAX = 10_000;
/**
 * These errors need an operator: a held divergence, and a data directory that the settings say to keep. A member key has only their
 * message and hint, without the code.
 */
const NEEDS_OPERATOR = /kornakctl (divergence discard|reinit)/;

export interface Unhealthy {
  readonly phase: string;
  readonly reason: string;
  /** One for each member that is awaited. */
  readonly states: readonly string[];
  /** The names of the members that are being cloned. */
  readonly cloning: readonly string[];
  readonly isStuck: boolean;
}

/** `minTimeline` tells the restored primary from a member key that is not up to date. */
export function whyUnhealthy(view: ClusterView, minTimeline: number): Unhealthy | undefined {
  const leader = leaderMember(view);
  const { state, timeline = 0 } = leader?.data ?? {};
  if (!isRunningPrimary(leader?.data) || timeline < minTimeline) {
    const reason = leader === undefined ? 'it has no leader' : `the state of ${leader.name} is "${state}"`;
    return { phase: STARTING, reason, states: [reason], cloning: [], isStuck: false };
  }
  const late = view.members.filter(
    (member) =>
      member.name !== leader?.name &&
      !isKeptForUndo(member) &&
      !(followsLeader(member.data) && member.data.timeline === timeline),
  );
  if (late.length === 0) return undefined;
  return {
    phase: `rebuilding ${late.map(({ name }) => name).join(', ')}`,
    reason: late.map(({ name, data }) => `${name}: ${data.kornak?.healing?.why ?? data.state}`).join('; '),
    states: late.map((member) => stateOf(member, leader)),
    cloning: late.filter(({ data }) => data.state === 'creating replica').map(({ name }) => name),
    isStuck: late.every(({ data }) => data.state === 'stopped' && NEEDS_OPERATOR.test(data.kornak?.healing?.why ?? '')),
  };
}

function stateOf({ name, data }: Member, leader: Member | undefined): string {
  const isBehind = (data.replayLsn ?? 0n) + CAUGHT_UP_BYTES < (leader?.data.xlogLocation ?? 0n);
  return [name, data.state, isBehind && data.replayLsn, data.kornak?.healing?.rung].join();
}

/** Tells progress from a member that fails and starts over. */
export class ProgressWatch {
  readonly #seen = new Set<string>();
  readonly #clones = new Map<string, number>();
  #cloning: readonly string[] = [];

  hasProgressed({ states, cloning }: Unhealthy): boolean {
    for (const name of cloning.filter((each) => !this.#cloning.includes(each)))
      this.#clones.set(name, (this.#clones.get(name) ?? 0) + 1);
    this.#cloning = cloning;
    const isNew = states.some((state) => !this.#seen.has(state));
    if (this.#seen.size > STATES_MAX) this.#seen.clear();
    for (const state of states) this.#seen.add(state);
    return isNew || cloning.some((name) => (this.#clones.get(name) ?? 0) <= CLONES_MAX);
  }
}

/** `onRebuild` is called once, when only replicas are still awaited. */
export async function awaitCluster(
  local: Instance,
  minTimeline: number,
  progress: (now: TaskProgress) => void,
  onRebuild?: () => Promise<void>,
): Promise<void> {
  const { clock } = local.context;
  const watch = new ProgressWatch();
  let last = { reason: 'etcd is unreachable', sinceMs: clock.bootMs() };
  let rebuilding: Promise<void> | undefined;
  const report = async ({ phase }: Unhealthy): Promise<void> => {
    progress({ phase });
    if (phase !== STARTING) await (rebuilding ??= onRebuild?.());
  };
  const look = async (): Promise<boolean | undefined> => {
    const view = await readView(local).catch(() => undefined);
    const now = view && whyUnhealthy(view, minTimeline);
    if (view !== undefined && now === undefined) return true;
    if (now !== undefined) {
      await report(now);
      last = { reason: now.reason, sinceMs: watch.hasProgressed(now) ? clock.bootMs() : last.sinceMs };
    }
    return now?.isStuck === true || clock.bootMs() - last.sinceMs > STALL_MS ? false : undefined;
  };
  if ((await poll(look, POLL_MS, deadlineFor(local, BULK_MS))) !== true)
    throw new Refusal(RESTORE_ERRORS.notHealthy({ reason: last.reason }));
}
