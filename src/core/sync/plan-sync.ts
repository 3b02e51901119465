import type { SyncState } from '../model/cluster.ts';
import { isEstablished, type SyncSnapshot } from './sync-snapshot.ts';
import { chooseBySite } from './cross-site.ts';
import { planPriority } from './plan-priority.ts';
import { electorate, planQuorum } from './plan-quorum.ts';
import { acknowledgingStandbys, type Standby, withinLag } from './standbys.ts';
import { strictHold } from './strict-hold.ts';
import type { SyncInput, SyncMove, SyncContext } from './sync-move.ts';
import { isSameName, parseSyncNames } from './sync-names.ts';

function switchOff(input: SyncInput): SyncMove | undefined {
  const { names } = input.primary.sync;
  // Even an empty /sync is deleted, because it would prevent every member but the last leader from being promoted.
  if (input.sync.value.leader !== undefined || input.sync.revision !== 0) {
    return { why: 'disabling synchronous replication', deleteSync: true, setNames: null, mark: null };
  }
  if (names !== '' && names === input.lastSet)
    return { why: 'synchronous mode is off; clearing synchronous_standby_names', setNames: null, mark: null };
  return undefined;
}

/**
 * Makes /sync reliable first. A write with an unknown outcome is settled by writing again, and a new term starts with
 * no voters.
 */
function takeCharge({ me, sync, mode, unsettled }: SyncInput): SyncMove | undefined {
  const { leader } = sync.value;
  if (leader === undefined || (leader !== me && mode === 'on')) {
    const writeSync = { leader: me, voters: [], quorum: 0 };
    return { why: 'enabling synchronous replication', writeSync, mark: null };
  }
  // I6: a read cannot rule out that the earlier write arrives later, when commits no longer wait for the standbys that
  // it lists.
  if (!unsettled || leader !== me) return undefined;
  return {
    why: 'rewriting /sync unchanged, because the outcome of an earlier write is unknown',
    writeSync: sync.value,
  };
}

/** The name as the member itself spells it. */
function spelled(name: string, input: SyncInput): string {
  if (isSameName(input.me, name)) return input.me;
  return [...input.members, ...(input.outgoing ?? [])].find((each) => isSameName(each.name, name))?.name ?? name;
}

function snapshotOf(input: SyncInput, leader: string, standbys: readonly Standby[]): SyncSnapshot {
  const { primary, mark } = input;
  const names = parseSyncNames(primary.sync.names);
  const { voters, quorum }: SyncState = input.sync.value;
  const isMarked = mark !== undefined && mark.names === primary.sync.names;
  const holders = standbys.filter(({ flushLsn }) => isMarked && flushLsn >= mark.lsn).map(({ name }) => name);
  return {
    me: input.me,
    sync: { leader: spelled(leader, input), quorum, voters: voters.map((name) => spelled(name, input)) },
    names: { ...names, names: names.names.map((name) => spelled(name, input)) },
    holders: isMarked ? new Set(holders) : undefined,
  };
}

/** Leaves out as many stalled standbys as others can replace, so that commits never wait for fewer because of a stall. */
function withoutStalled(standbys: readonly Standby[], { laggards, count }: SyncInput): readonly Standby[] {
  const stalled = standbys.filter(({ name }) => laggards?.get(name)?.cause === 'stalled');
  const replaced = new Set(stalled.toReversed().slice(0, Math.max(0, standbys.length - count)));
  return standbys.filter((standby) => !replaced.has(standby));
}

/** The last voters never leave this way. */
function withoutFailing(names: readonly string[], input: SyncInput, snapshot: SyncSnapshot): readonly string[] {
  const rest = names.filter((name) => input.failing?.includes(name) !== true);
  return rest.filter((name) => isEstablished(name, snapshot)).length >= Math.max(1, input.count) ? rest : names;
}

/**
 * Where commits require a standby, they cannot resume before the replacement has caught up. Until then, only the old voter proves who
 * has every commit. With `ANY 1`, keeping it delays no commit.
 */
function keepsFailedVoter(name: string, input: SyncInput): boolean {
  if (!input.strict || [...input.leaving].some((each) => isSameName(each, name))) return false;
  return input.mode === 'quorum' && input.count <= 1;
}

function retainedVoters(present: readonly string[], input: SyncInput, snapshot: SyncSnapshot): readonly string[] {
  const isStalled = (name: string): boolean => input.laggards?.get(name)?.cause === 'stalled';
  const isAwaited = (name: string): boolean =>
    isStalled(name) ? input.keepsStalled?.includes(name) === true : present.includes(name);
  return snapshot.sync.voters.filter(
    (name) => isEstablished(name, snapshot) && (isAwaited(name) || keepsFailedVoter(name, input)),
  );
}

function contextOf(input: SyncInput, leader: string): SyncContext {
  const holding = acknowledgingStandbys({ ...input, voters: input.sync.value.voters });
  const outgoing = acknowledgingStandbys({ ...input, members: input.outgoing ?? [], voters: [] });
  const snapshot = snapshotOf(input, leader, [...holding, ...outgoing]);
  // A standby that lags too much is not waited for, but still counts for the commits that it has.
  const keepingUp = withoutStalled(withinLag(holding, input), input).map(({ name }) => name);
  const there = withoutFailing(keepingUp, input, snapshot);
  const expected = snapshot.sync.voters.filter(
    (name) =>
      input.expected.has(name) &&
      !input.stalled.has(name) &&
      snapshot.names.names.includes(name) &&
      !holding.some((each) => each.name === name),
  );
  return {
    input,
    snapshot,
    active: chooseBySite([...there, ...expected], input),
    retained: retainedVoters([...there, ...expected, ...outgoing.map(({ name }) => name)], input, snapshot),
    nofailover: new Set(input.members.filter(({ nofailover }) => nofailover).map(({ name }) => name)),
  };
}

/** The standbys that `synchronous_standby_names` lists once all changes are made. */
export function chosenStandbys(input: SyncInput): readonly string[] {
  const context = contextOf(input, input.me);
  return input.mode === 'quorum' ? electorate(context) : context.active.slice(0, input.count);
}

/**
 * The next safe change (docs/internals/safety.md). To add a standby, change `synchronous_standby_names` first and then
 * /sync. To remove one, change /sync first. The only state is the mark, so the sequence can be interrupted at any
 * point.
 */
export function planSync(input: SyncInput): SyncMove | undefined {
  if (input.mode === 'off') return switchOff(input);
  const first = takeCharge(input);
  const { leader } = input.sync.value;
  if (first !== undefined || leader === undefined) return first;
  const context = contextOf(input, leader);
  return strictHold(context) ?? (input.mode === 'quorum' ? planQuorum(context) : planPriority(context));
}
