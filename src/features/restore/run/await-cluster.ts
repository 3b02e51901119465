// Waits until the cluster has a primary, and every running member follows it.
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { TaskProgress } from '../../../core/model/task.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BULK_MS, type Host, within } from '../host.ts';
import { readView } from './cluster-keys.ts';

const POLL_MS = 100;
/** The longest time in which no member changes its state or position, unless one is being cloned. */
const STALL_MS = 600_000;
/** These errors need an operator: a held divergence, and a data directory that the settings say to keep. */
const NEEDS_OPERATOR = /kornakctl (divergence discard|reinit)/;

export interface Unhealthy {
  readonly phase: string;
  readonly reason: string;
  /** Changes whenever something happens. */
  readonly state: string;
  readonly isCloning: boolean;
  readonly isStuck: boolean;
}

/** `minTimeline` tells the restored primary from a member key that is not up to date. */
export function whyUnhealthy(view: ClusterView, minTimeline: number): Unhealthy | undefined {
  const leader = leaderMember(view);
  const { role, state, timeline = 0 } = leader?.data ?? {};
  if (role !== 'primary' || state !== 'running' || timeline < minTimeline) {
    const reason = leader === undefined ? 'it has no leader' : `the state of ${leader.name} is "${state}"`;
    return { phase: 'starting the primary', reason, state: reason, isCloning: false, isStuck: false };
  }
  const late = view.members.filter((member) => member.name !== leader?.name && !follows(member, timeline));
  if (late.length === 0) return undefined;
  return {
    phase: `rebuilding ${late.map(({ name }) => name).join(', ')}`,
    reason: late.map(({ name, data }) => `${name}: ${data.kornak?.healing?.why ?? data.state}`).join('; '),
    state: late.map(({ name, data }) => [name, data.state, data.replayLsn, data.kornak?.healing?.rung].join()).join(),
    isCloning: late.some(({ data }) => data.state === 'creating replica'),
    isStuck: late.every(({ data }) => data.state === 'stopped' && NEEDS_OPERATOR.test(data.kornak?.healing?.why ?? '')),
  };
}

function follows({ data }: Member, timeline: number): boolean {
  const isReplicating = data.replicationState === 'streaming' || data.tags?.['nostream'] === true;
  return data.state === 'running' && data.timeline === timeline && isReplicating;
}

export async function awaitCluster(
  host: Host,
  minTimeline: number,
  progress: (now: TaskProgress) => void,
): Promise<void> {
  const { clock } = host.context;
  let last = { state: '', reason: 'etcd is unreachable', sinceMs: clock.bootMs() };
  const look = async (): Promise<boolean | undefined> => {
    const view = await readView(host);
    const now = view && whyUnhealthy(view, minTimeline);
    if (view !== undefined && now === undefined) return true;
    if (now !== undefined) {
      progress({ phase: now.phase });
      last = { ...now, sinceMs: now.isCloning || now.state !== last.state ? clock.bootMs() : last.sinceMs };
    }
    return now?.isStuck === true || clock.bootMs() - last.sinceMs > STALL_MS ? false : undefined;
  };
  if ((await poll(look, POLL_MS, within(host, BULK_MS))) !== true)
    throw new Refusal(RESTORE_ERRORS.notHealthy({ reason: last.reason }));
}
