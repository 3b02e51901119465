// Events that an operator should know of, although they are over.
import { failoverChain, lastRoleChange, type StoredEvent } from '../../../core/explain/failover-chain.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type Conditions, type Symptom, wholeCluster } from '../condition.ts';
import type { History } from '../snapshot.ts';
import { pauseAdvice, pausedLeader, pausedLeaderText } from '../../../core/explain/paused-leader.ts';

const PAUSE_SHOWN_MS = 7 * 86_400_000;
/** A primary that stepped down this close to a promotion has caused it. */
const STEP_DOWN_MS = 60_000;

export const EVENT_CONDITIONS = {
  failover: {
    title: 'failover happened',
    severity: 'info',
    about: 'cluster',
    hint: 'run "kornakctl explain" to see the cause',
    detect: wholeCluster(({ view, history, nowMs }) => view && history && failover(view, history, nowMs)),
  },
  failover_after_pause: {
    title: 'failover from a paused machine',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'set pause_tolerance if such pauses are normal at your provider',
    detect: wholeCluster(({ view, events = [], nowMs }) => {
      const paused = view && pausedLeader(events, view);
      if (paused === undefined || nowMs - paused.wallMs > PAUSE_SHOWN_MS) return [];
      const evidence = [`it came back at ${new Date(paused.wallMs).toISOString()}`];
      return [{ summary: pausedLeaderText(paused), evidence, fix: pauseAdvice(paused) }];
    }),
  },
  restored: {
    title: 'cluster restored',
    severity: 'info',
    about: 'cluster',
    hint: 'check the data, then run "kornakctl backup create"',
    detect: wholeCluster(({ view, history, nowMs }) => view && history && restored(view, history, nowMs)),
  },
} satisfies Conditions;

function failover(view: ClusterView, history: History, nowMs: number): readonly Symptom[] {
  const isRecent = Math.abs(nowMs - Date.parse(view.history.value?.at(-1)?.at ?? '')) < history.windowMs;
  const found = isRecent ? lastFailover(view, history) : undefined;
  return found === undefined ? [] : [found];
}

/** The last promotion in the history, unless the events show that it was planned. Patroni records no events. */
export function lastFailover(view: ClusterView, { events }: History): Symptom | undefined {
  const { at = '', newLeader, timeline: ended = 0 } = view.history.value?.at(-1) ?? {};
  const atMs = Date.parse(at);
  if (newLeader === undefined || Number.isNaN(atMs)) return undefined;
  const isPatroni = view.members.some(({ name, data }) => name === newLeader && data.kornak === undefined);
  const previous = isPatroni ? 'the previous primary' : unplannedFrom(events(), newLeader, atMs);
  if (previous === undefined) return undefined;
  const unfit = events().findLast(
    ({ kind, member, wallMs }) =>
      kind === 'member.unfit' && member === previous && Math.abs(atMs - wallMs) < STEP_DOWN_MS,
  );
  const reason = unfit === undefined ? '' : `, after the event "${unfit.text}"`;
  const summary = `${newLeader} took over from ${previous} at ${new Date(atMs).toISOString()}${reason}`;
  const event = `${view.initialize.value ?? ''}/${ended}`;
  return { summary, event, eventMs: atMs };
}

/** The replaced leader. Undefined after a switchover or a bootstrap, and if the same member became primary again. */
function unplannedFrom(events: readonly StoredEvent[], leader: string, atMs: number): string | undefined {
  // A restarted agent acquires its lock again, which is not the promotion in question.
  const relevant = events.filter(({ kind, wallMs }) => kind !== 'leader.acquired' || wallMs <= atMs);
  const change = lastRoleChange(relevant, leader);
  if (change?.taken.member !== leader) return undefined;
  const { isSwitchover, previous } = failoverChain(change);
  return isSwitchover || previous === leader ? undefined : previous;
}

/** A restore or its undo has recently replaced the cluster's data. */
function restored(view: ClusterView, { events, windowMs }: History, nowMs: number): readonly Symptom[] {
  if (view.restore?.value?.restored === undefined) return [];
  const last = events().findLast(({ kind }) => kind === 'restore.finished');
  if (last === undefined || !(Math.abs(nowMs - last.wallMs) < windowMs)) return [];
  return [{ summary: last.text, event: `restore/${last.wallAt}`, eventMs: last.wallMs }];
}
