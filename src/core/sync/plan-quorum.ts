import { isEstablished, mayWaitFor, safeSync } from './sync-snapshot.ts';
import { markMove } from './in-effect.ts';
import { resolveQuorum } from './quorum-resolver.ts';
import type { QuorumOp, QuorumState } from './quorum-state.ts';
import { settingMove } from './setting-move.ts';
import type { SyncContext, SyncInput, SyncMove } from './sync-move.ts';
import { formatAnyOf } from './sync-names.ts';
import type { SyncState } from '../model/cluster.ts';

/** The `count` standbys with the least drawback, and all that are as good as one of them. */
function fittest(names: readonly string[], count: number, { members }: SyncInput): readonly string[] {
  const drawback = (name: string): number => members.find((member) => member.name === name)?.drawback ?? 0;
  const limit = names.map(drawback).toSorted((a, b) => a - b)[count - 1] ?? Infinity;
  return names.filter((name) => drawback(name) <= limit);
}

/** All standbys that acknowledge commits. A last resort and those tagged `nofailover` are included only if there are too few others. */
export function electorate({ input, snapshot, active, nofailover }: SyncContext): readonly string[] {
  const able = active.filter((name) => !nofailover.has(name));
  const count = Math.max(1, input.count);
  const preferred = fittest(able, count, input);
  const isVoter = (name: string): boolean => snapshot.sync.voters.includes(name);
  if (preferred.filter((name) => isEstablished(name, snapshot)).length >= count) return preferred;
  // A last resort stays until its replacement is in /sync, so that a failover remains possible throughout.
  if (preferred.length >= count) return able.filter((name) => preferred.includes(name) || isVoter(name));
  const unable = active.filter((name) => nofailover.has(name));
  return [...able, ...unable.slice(0, Math.max(0, input.count - able.length))];
}

/** The electorate, and until one of its members is in /sync, the voters that it replaces. */
function electorateNow(context: SyncContext): readonly string[] {
  const wanted = electorate(context);
  const isReplaced = wanted.length === 0 || wanted.some((name) => isEstablished(name, context.snapshot));
  return isReplaced ? wanted : [...wanted, ...context.retained];
}

function stateOf(context: SyncContext): QuorumState {
  const { input, snapshot } = context;
  const { me, sync, names, holders } = snapshot;
  const active = new Set(electorateNow(context));
  return {
    me,
    leader: sync.leader,
    quorum: sync.quorum,
    voters: new Set(sync.voters),
    count: names.count,
    names: new Set(names.names),
    confirmed: names.names.filter((name) => active.has(name) && holders?.has(name) === true).length,
    active,
    wanted: Math.max(1, input.count),
  };
}

function isSameSync(a: SyncState, b: SyncState): boolean {
  return (
    a.leader === b.leader &&
    a.quorum === b.quorum &&
    a.voters.length === b.voters.length &&
    a.voters.every((name) => b.voters.includes(name))
  );
}

type Steps = Pick<SyncMove, 'writeSync' | 'setNames' | 'mark'> & { readonly wait?: string };

/** The resolver's operations that are safe to apply now, up to the first change of the setting. */
function firstSteps(context: SyncContext, ops: readonly QuorumOp[]): Steps {
  let sync: SyncState = context.snapshot.sync;
  for (const op of ops) {
    if (op.kind === 'voters') {
      sync = safeSync({ voters: [...op.voters], quorum: op.quorum }, context.snapshot) ?? sync;
      continue;
    }
    const names = [...op.names];
    const setting = settingMove(context, { names, count: op.count }, formatAnyOf(names, op.count));
    const written = isSameSync(sync, context.snapshot.sync) ? {} : { writeSync: sync };
    if (setting.wait !== undefined) return { ...written, wait: setting.wait };
    // I6: the setting changes only if it is safe with the /sync that is written before it. Otherwise commits could
    // bypass a whole quorum.
    const isSafe = mayWaitFor(op.count, names, sync, context.snapshot.me);
    if (setting.now !== undefined && isSafe) return { ...written, ...setting.now };
    return written;
  }
  return isSameSync(sync, context.snapshot.sync) ? {} : { writeSync: sync };
}

/** The setting lists the right standbys in priority syntax, so it is rewritten with ANY. */
function asAny(context: SyncContext): SyncMove | undefined {
  const { names } = context.snapshot;
  if (names.method !== 'first' || names.names.length === 0 || !names.readable) return undefined;
  const { now } = settingMove(context, names, formatAnyOf(names.names, names.count));
  return now === undefined ? undefined : { why: 'converting synchronous_standby_names to quorum syntax', ...now };
}

/** Commits wait although the setting lists no standby: it holds strict mode's placeholder, or cannot be parsed. */
function isLeftover({ input, snapshot, active }: SyncContext): boolean {
  return active.length === 0 && snapshot.names.names.length === 0 && input.primary.sync.names !== '';
}

function why(steps: Steps): string {
  const { writeSync, setNames } = steps;
  if (setNames !== undefined) return `setting synchronous_standby_names to ${setNames ?? 'none'}`;
  return writeSync === undefined ? (steps.wait ?? '') : 'every quorum has all acknowledged commits';
}

/** Quorum mode: commits wait for any `count` of the standbys, and a member needs a quorum of votes to be promoted. */
export function planQuorum(context: SyncContext): SyncMove | undefined {
  const { ops, restart, warning } = resolveQuorum(stateOf(context));
  const steps = firstSteps(context, ops);
  const { wait, ...done } = steps;
  if (done.writeSync !== undefined || done.setNames !== undefined) return { why: warning ?? why(steps), ...done };
  if (wait !== undefined) return { why: wait };
  const mark = markMove(context);
  if (mark !== undefined) return mark;
  if (isLeftover(context))
    return { why: 'no standby is available; clearing synchronous_standby_names', setNames: null, mark: null };
  if (restart || ops.length > 0) return { why: 'waiting for the standbys to catch up' };
  return asAny(context);
}
