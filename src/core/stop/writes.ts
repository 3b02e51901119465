// The writes to etcd with which an operation stops the whole cluster and commits new data. The HA loop obeys them in rules Q10 to Q50.
// The caller repeats a write from a new view after a conflict or an unknown outcome, so each recognizes its own result or is repeatable.
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import type { Problem } from '../../errors/problem.ts';
import { permitAlone } from '../layout/alone-key.ts';
import type { Keys } from '../layout/keys.ts';
import { encodeTerm } from '../layout/own-keys.ts';
import { encodeRestore } from '../layout/restore-key.ts';
import type { ClusterView } from '../model/cluster.ts';
import {
  formerSystemIds,
  lastRestore,
  type RestorePhase,
  type RestoreRecord,
  type RestoreRun,
  unfinishedRestore,
} from '../model/restore.ts';
import { type Requester, whyNotReady, whyNotStoppable } from './obstacles.ts';

export interface StopRequest extends Requester {
  readonly id: string;
}

/** A cleanly shut down primary in the requester's data directory. */
export interface NewData {
  readonly systemId: string;
  readonly timeline: number;
  /** Set if the cluster changes its major version, or has done so before. */
  readonly major?: number | undefined;
  /** Set if replicas have the same data. */
  readonly checkpoint?: string;
}

interface Txn {
  readonly compares: readonly { readonly target: 'mod'; readonly key: string; readonly revision: number }[];
  readonly success: readonly (
    | { readonly kind: 'put'; readonly key: string; readonly value: string }
    | { readonly kind: 'delete'; readonly key: string }
  )[];
}

export type StopWrite =
  | { readonly kind: 'none' }
  | { readonly kind: 'refused'; readonly problem: Problem }
  | { readonly kind: 'write'; readonly txn: Txn };

/** What a write is decided from. */
export interface StopState {
  readonly view: ClusterView;
  readonly keys: Keys;
  readonly request: StopRequest;
}

const FORMER_IDS_MAX = 16;
const NONE: StopWrite = { kind: 'none' };

/** Reserves the right to stop the cluster. If it takes over from an operation that had stopped it, the cluster stays stopped. */
export function announce(state: StopState, resumable: string | undefined): StopWrite {
  const { view, request } = state;
  const earlier = unfinishedRestore(view);
  if (earlier?.id === request.id) return NONE;
  const phase = earlier === undefined || earlier.phase === 'preparing' ? 'preparing' : 'stopping';
  return refusal(whyNotStoppable(view, request, resumable)) ?? write(state, inPhase(state, phase));
}

/** Preparing may take hours, so the cluster is checked again. One that was paused meanwhile would stop and not start. */
export function requestStop(state: StopState): StopWrite {
  const { view, request } = state;
  const lost = refusal(whyLost(view, request));
  if (lost !== undefined || view.restore?.value?.run?.phase !== 'preparing') return lost ?? NONE;
  // The stop itself waits for an unguarded primary.
  return refusal(whyNotReady({ ...view, unguarded: [] }, request)) ?? write(state, inPhase(state, 'stopping'));
}

/** For a view in which the cluster has stopped. Writing the term record also makes any takeover fail that is still in flight. */
export function reserveTimeline(state: StopState, reserved: number | undefined): StopWrite {
  const { view, keys, request } = state;
  const timeline = reserved ?? view.term.value?.timeline ?? 1;
  const term = encodeTerm({ name: request.member, ...view.term.value, timeline });
  return (
    refusal(whyLost(view, request)) ??
    write(state, inPhase(state, 'switching'), {
      compares: [
        { target: 'mod', key: keys.leader, revision: 0 },
        { target: 'mod', key: keys.term, revision: view.term.revision },
      ],
      success: [{ kind: 'put', key: keys.term, value: term }],
    })
  );
}

/**
 * Makes the new data the cluster's. The deleted keys describe the discarded data, and would mislead an election. The replicas may take
 * hours to rebuild, so the primary may go on alone until then.
 */
export function commitData(state: StopState, { systemId, timeline, major, checkpoint }: NewData): StopWrite {
  const { view, keys, request } = state;
  if (isCommitted(view, { systemId, timeline })) return NONE;
  const { member } = request;
  const [replacedSystemId, ...earlierSystemIds] = [view.initialize.value ?? '', ...formerSystemIds(lastRestore(view))]
    .filter((id) => id !== '' && id !== systemId)
    .slice(0, FORMER_IDS_MAX);
  const restored = { member, systemId, timeline, major, checkpoint, replacedSystemId, earlierSystemIds };
  const record = { ...inPhase(state, 'starting'), restored };
  const outdated = [keys.sync, keys.last, keys.status, keys.optime, keys.failover, keys.failsafe, keys.bootstrap];
  if (major !== lastRestore(view)?.major) outdated.push(keys.history);
  const success: Txn['success'] = [
    { kind: 'put', key: keys.initialize, value: systemId },
    { kind: 'put', key: keys.term, value: encodeTerm({ name: member, timeline }) },
    permitAlone(keys, member, request.other === undefined ? 'restore' : 'upgrade'),
    ...outdated.map((key) => ({ kind: 'delete', key }) as const),
  ];
  return refusal(whyLost(view, request)) ?? write(state, record, { success });
}

/** Rewrites the key unchanged, so that a commit which is still in flight can no longer be applied. */
export function preventCommit(state: StopState, data: NewData): StopWrite {
  const record = state.view.restore?.value;
  const isOpen = record?.run?.id === state.request.id && record.run.phase !== 'starting';
  return isOpen && !isCommitted(state.view, data) ? write(state, record) : NONE;
}

/** Ends the request, so that the members start again. */
export function release(state: StopState): StopWrite {
  const { view, request } = state;
  return whyLost(view, request) === undefined ? write(state, { run: undefined, restored: lastRestore(view) }) : NONE;
}

/** The same without the requester's journal, which alone says whether its data directory has been exchanged. */
export function releaseAbandoned(state: StopState): StopWrite {
  const run = state.view.restore?.value?.run;
  const needsJournal = run?.id === state.request.id && mayHaveExchanged(run);
  return needsJournal ? { kind: 'refused', problem: RESTORE_ERRORS.memberNeeded(run) } : release(state);
}

export function mayHaveExchanged({ phase }: RestoreRun): boolean {
  return phase === 'switching' || phase === 'starting';
}

/** Whether the cluster's keys describe this data. */
export function isCommitted(view: ClusterView, data: NewData | undefined): boolean {
  const restored = lastRestore(view);
  return data !== undefined && restored?.systemId === data.systemId && restored.timeline === data.timeline;
}

/** Defined if the request was ended or replaced from another member. */
export function whyLost(view: ClusterView, { id, other }: Omit<StopRequest, 'member'>): Problem | undefined {
  if (view.restore?.value?.run?.id === id) return undefined;
  return RESTORE_ERRORS.superseded({ id, kind: other?.kind ?? 'restore' });
}

/** The highest timeline number that a member has used, reserved or published. */
export function highestTimelineIn({ term, last, members, history }: ClusterView): number {
  return Math.max(
    term.value?.timeline ?? 0,
    last.value?.timeline ?? 0,
    ...members.map(({ data }) => data.timeline ?? 0),
    ...(history.value ?? []).map(({ timeline }) => timeline + 1),
  );
}

export function inPhase({ view, request: { id, member, other } }: StopState, phase: RestorePhase): RestoreRecord {
  return { run: { id, member, phase, ...(other && { kind: other.kind }) }, restored: lastRestore(view) };
}

function refusal(problem: Problem | undefined): StopWrite | undefined {
  return problem && { kind: 'refused', problem };
}

export function write({ view, keys }: StopState, record: RestoreRecord, more: Partial<Txn> = {}): StopWrite {
  const { compares = [], success = [] } = more;
  const key = keys.restore;
  const isEmpty = record.run === undefined && record.restored === undefined;
  return {
    kind: 'write',
    txn: {
      compares: [{ target: 'mod', key, revision: view.restore?.revision ?? 0 }, ...compares],
      success: [isEmpty ? { kind: 'delete', key } : { kind: 'put', key, value: encodeRestore(record) }, ...success],
    },
  };
}
