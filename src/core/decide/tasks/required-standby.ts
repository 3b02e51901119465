// What `kornak.require_standby` adds to the upkeep of /sync: the end of the permission to go on alone, and the wait for a standby.
import { ALONE_ERRORS } from '../../../errors/alone.ts';
import { containsName } from '../../election/sync-set.ts';
import { REQUIRE_STANDBY_CAPABILITY } from '../../model/alone.ts';
import { acknowledgingStandbys } from '../../sync/standbys.ts';
import type { SyncInput, SyncMove } from '../../sync/sync-move.ts';
import { formatSyncNames, parseSyncNames } from '../../sync/sync-names.ts';
import { type Context, memberOf } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import { runningOthers } from '../questions/members/sync-standbys.ts';
import type { Leading } from './task.ts';

/** A replica is running, so it may connect at any moment. Nothing wakes the HA loop when it does. */
export function expectsStandby(ctx: Context): boolean {
  return ctx.config.requireStandby && runningOthers(ctx).some(({ data }) => data.role === 'replica');
}

/** A standby is in /sync, is listed in the setting, and acknowledges commits. */
function hasSynchronousStandby(input: SyncInput): boolean {
  const { leader, voters } = input.sync.value;
  if (input.mode === 'off' || leader !== input.me) return false;
  const { names } = parseSyncNames(input.primary.sync.names);
  return acknowledgingStandbys({ ...input, voters }).some(
    ({ name }) => containsName(voters, name) && containsName(names, name),
  );
}

/** A restarted agent, or a lock that moved to another lease, is no failover. Its voters may be the only ones with every commit. */
function hasOwnVoters({ sync }: SyncInput, term: number): boolean {
  return sync.value.voters.length > 0 && sync.revision !== term;
}

/**
 * After a failover, commits wait for the failed leader. If the only other replica is named before it streams, its first
 * acknowledgment releases them. Among several, the first to stream is chosen.
 */
function nameNextStandby({ ctx, held, primary }: Leading, input: SyncInput): SyncMove | undefined {
  const replicas = runningOthers(ctx).filter(({ data }) => data.role === 'replica');
  const [next, ...others] = input.members
    .map(({ name }) => name)
    .filter((name) => replicas.some((each) => each.name === name));
  const { voters } = input.sync.value;
  if (input.mode !== 'on' || next === undefined || others.length > 0 || containsName(voters, next)) return undefined;
  if (hasOwnVoters(input, held.term)) return undefined;
  // I6: a diverged receiver confirms WAL that it does not have. An agent with this capability compares its WAL before it connects.
  if (memberOf(ctx, next)?.data.kornak?.can.includes(REQUIRE_STANDBY_CAPABILITY) !== true) return undefined;
  const why = `commits wait for ${next} to connect`;
  const setNames = formatSyncNames([next]) ?? null;
  if (setNames === primary.sync.names) return { why };
  // I6: the voters leave /sync before commits stop waiting for them.
  return {
    why,
    ...(voters.length > 0 && { writeSync: { leader: ctx.me, voters: [], quorum: 0 } }),
    setNames,
    mark: null,
  };
}

function awaitStandby(leadership: Leading, input: SyncInput, move: SyncMove): SyncMove {
  const { ctx, held } = leadership;
  // After every failover, the remaining replica needs a moment to connect. That is no reason for an alarm.
  if (ctx.nowMs - held.takenMs <= LIMITS.reconnectMs && expectsStandby(ctx))
    return (
      nameNextStandby(leadership, input) ?? { ...move, why: 'commits wait for a replica to connect', holds: undefined }
    );
  const problem = ALONE_ERRORS.commitsWait({ member: ctx.me });
  return { ...move, why: problem.message, problem };
}

function addsStandby({ sync }: SyncInput, move: SyncMove): boolean {
  return move.writeSync?.voters.some((name) => !containsName(sync.value.voters, name)) === true;
}

/** The standby was in /sync before the permission was written, or Patroni, which does not know the key, has added it. */
function endNeedlessPermission(input: SyncInput, move: SyncMove | undefined): SyncMove | undefined {
  if (move?.writeSync !== undefined || move?.setNames !== undefined || !hasSynchronousStandby(input)) return move;
  return { ...move, why: 'commits require a standby again', writeSync: input.sync.value, endsAlone: true };
}

export function withRequiredStandby(
  leadership: Leading,
  input: SyncInput,
  move: SyncMove | undefined,
): SyncMove | undefined {
  const { config, view } = leadership.ctx;
  const isStored = view?.alone !== undefined;
  if (!config.requireStandby && !isStored) return move;
  if (move?.holds === true) return config.synchronousModeStrict ? move : awaitStandby(leadership, input, move);
  // I13: one transaction adds the standby and ends the permission, even one that this view does not show yet.
  if (move !== undefined && addsStandby(input, move)) return { ...move, endsAlone: true };
  return isStored ? endNeedlessPermission(input, move) : move;
}
