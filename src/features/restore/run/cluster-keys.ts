// The writes to etcd with which a restore takes over the cluster. The HA loop reacts to them in rules Q10 to Q50.
import { type Keys, keysBelow } from '../../../core/layout/keys.ts';
import { encodeTerm } from '../../../core/layout/own-keys.ts';
import { encodeRestore } from '../../../core/layout/restore-key.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lastRestore, type RestorePhase, type RestoreRecord, unfinishedRestore } from '../../../core/model/restore.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import type { Compare, Op } from '../../../ports/store.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Host } from '../host.ts';
import { whyNotRestorable } from '../plan/cluster-checks.ts';
import type { Journal } from '../records.ts';

const RETRY_MS = 200;
const WRITE_MS = 30_000;
const TXN_MS = 5_000;

/** The new value of kornak/restore, and what else the same transaction compares and writes. */
interface Change extends RestoreRecord {
  readonly compares?: readonly Compare[];
  readonly writes?: readonly Op[];
}

/** Undefined while etcd is unreachable. */
export async function readView({ context }: Host): Promise<ClusterView | undefined> {
  return (await context.dcs.read(context.scope).catch(() => undefined))?.view;
}

/** Repeats on a conflict or an unknown outcome, so `changeFor` must recognize its own earlier write, or be able to repeat it. */
async function transact(host: Host, changeFor: (view: ClusterView, keys: Keys) => Change | undefined): Promise<void> {
  const { store, clock } = host.context;
  const keys = keysBelow(host.member.config().storePrefix);
  let detail = 'it is unreachable';
  const attempt = async (): Promise<true | undefined> => {
    const view = await readView(host);
    if (view === undefined) return undefined;
    const change = changeFor(view, keys);
    if (change === undefined) return true;
    const { run, restored, compares = [], writes = [] } = change;
    const key = keys.restore;
    const write: Op = (run ?? restored) ? { kind: 'put', key, value: encodeRestore(change) } : { kind: 'delete', key };
    const unchanged: Compare = { target: 'mod', key, revision: view.restore?.revision ?? 0 };
    const txn = { compares: [unchanged, ...compares], success: [write, ...writes] };
    const outcome = await store.txn(txn, { budgetMs: TXN_MS });
    detail = 'why' in outcome ? outcome.why : 'its keys kept changing';
    return outcome.kind === 'done' || undefined;
  };
  if ((await poll(attempt, RETRY_MS, deadlineIn(clock, WRITE_MS))) === undefined)
    throw new Refusal(RESTORE_ERRORS.etcdWrite({ detail }));
}

export function assertOwnRun(view: ClusterView, id: string): void {
  if (view.restore?.value?.run?.id !== id) throw new Refusal(RESTORE_ERRORS.superseded({ id }));
}

function inPhase({ context }: Host, view: ClusterView, id: string, phase: RestorePhase): Change {
  return { run: { id, member: context.name, phase }, restored: lastRestore(view) };
}

/** Registers a new restore. If it takes over from one that had stopped the cluster, the cluster stays stopped. */
export function claimCluster(host: Host, id: string, resumable: string | undefined): Promise<void> {
  return transact(host, (view) => {
    const earlier = unfinishedRestore(view);
    if (earlier?.id === id) return undefined;
    const problem = whyNotRestorable(view, host.context.name, resumable);
    if (problem !== undefined) throw new Refusal(problem);
    return inPhase(host, view, id, earlier === undefined || earlier.phase === 'preparing' ? 'preparing' : 'stopping');
  });
}

/** Preparing may take hours, so the cluster is checked again. One that was paused meanwhile would stop and not start. */
export function requestStop(host: Host, id: string): Promise<void> {
  return transact(host, (view) => {
    assertOwnRun(view, id);
    if (view.restore?.value?.run?.phase !== 'preparing') return undefined;
    // The stop itself waits for an unguarded primary.
    const problem = whyNotRestorable({ ...view, unguarded: [] }, host.context.name, undefined);
    if (problem !== undefined) throw new Refusal(problem);
    return inPhase(host, view, id, 'stopping');
  });
}

/**
 * Reserves the timeline after `above`. Writing the term record also makes any takeover fail that is still in flight. Returns false
 * if a term has begun since `stopped` was read.
 */
export async function reserveTimeline(host: Host, id: string, stopped: ClusterView, above: number): Promise<boolean> {
  let isReserved = false;
  await transact(host, (view, keys) => {
    assertOwnRun(view, id);
    isReserved = view.leader === undefined && view.term.revision === stopped.term.revision;
    if (!isReserved) return undefined;
    const term = { name: host.context.name, ...view.term.value, timeline: above + 1 };
    return {
      ...inPhase(host, view, id, 'switching'),
      compares: [
        { target: 'create', key: keys.leader, revision: 0 },
        { target: 'mod', key: keys.term, revision: view.term.revision },
      ],
      writes: [{ kind: 'put', key: keys.term, value: encodeTerm(term) }],
    };
  });
  return isReserved;
}

/** Whether the cluster's keys describe this restore's data. */
export function isCommitted(view: ClusterView, { promoted }: Journal): boolean {
  const restored = lastRestore(view);
  return promoted !== undefined && restored?.systemId === promoted.systemId && restored.timeline === promoted.timeline;
}

/** Makes the restored data the cluster's. The deleted keys describe the discarded data, and would mislead an election. */
export function commitRestore(
  host: Host,
  journal: Journal,
  { systemId, timeline }: NonNullable<Journal['promoted']>,
): Promise<void> {
  const member = host.context.name;
  return transact(host, (view, keys) => {
    if (isCommitted(view, journal)) return undefined;
    assertOwnRun(view, journal.id);
    const before = view.initialize.value ?? '';
    const replacedSystemId = before === '' || before === systemId ? lastRestore(view)?.replacedSystemId : before;
    const outdated = [keys.sync, keys.last, keys.status, keys.optime, keys.failover, keys.failsafe, keys.bootstrap];
    return {
      run: { id: journal.id, member, phase: 'starting' },
      restored: { member, systemId, timeline, replacedSystemId },
      writes: [
        { kind: 'put', key: keys.initialize, value: systemId },
        { kind: 'put', key: keys.term, value: encodeTerm({ name: member, timeline }) },
        ...outdated.map((key) => ({ kind: 'delete', key }) as const),
      ],
    };
  });
}

/** Makes sure that a commit which an earlier attempt sent can no longer be applied. Returns false if it has been. */
export async function preventCommit(host: Host, journal: Journal): Promise<boolean> {
  let isPrevented = true;
  await transact(host, (view) => {
    isPrevented = !isCommitted(view, journal);
    const record = view.restore?.value;
    return isPrevented && record?.run?.id === journal.id ? record : undefined;
  });
  return isPrevented;
}

/** Ends a restore in etcd, so that the members start again. `check` throws if that is not allowed. */
export function releaseCluster(host: Host, id: string, check?: (phase: RestorePhase) => void): Promise<void> {
  return transact(host, (view) => {
    const run = view.restore?.value?.run;
    if (run?.id !== id) return undefined;
    check?.(run.phase);
    return { run: undefined, restored: lastRestore(view) };
  });
}
