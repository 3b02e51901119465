// Replays WAL on a copy up to the target, and holds it there.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { lsn, type Lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import type { Problem } from '../../../errors/problem.ts';
import { isReady } from '../../../postgres/access/processes/server-phase.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { removeIdlePlaceholders } from '../../../postgres/access/wal/placeholders.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { BULK_MS, deadlineFor } from '../../copies/instance.ts';
import type { Tablespace } from '../plan/catalog.ts';
import { type Target, targetText } from '../request.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import { createTablespace, lockTablespaces, withMaskedSegments } from './late-tablespaces.ts';
import {
  failureIn,
  isTargetMissed,
  needsLibraries,
  refusesSizes,
  stopPointIn,
  tablespaceCreationIn,
  wasStopped,
} from './recovery-log.ts';
import { librariesFor, type Parameters } from '../../copies/server-settings.ts';

export interface Recovery {
  readonly target: Target;
  readonly isExclusive: boolean;
  readonly timeline: number | 'latest';
  readonly restoreCommand: string;
  /** For the target `latest`: known WAL continues after this position, so stopping at or before it is a failure. */
  readonly mustPass: Lsn | undefined;
  /** The start of a gap. WAL after it would come from an abandoned timeline. */
  readonly mustNotPass: Lsn | undefined;
  /** Settings for speed. If they may have made PostgreSQL fail, it is started again without them. */
  readonly tuning?: Parameters;
  readonly onSegment: (name: string) => void;
  /** Returns the directory for a tablespace that the WAL creates. */
  readonly placeTablespace: (tablespace: Tablespace) => Promise<string>;
}

/** An older backup may still reach the target. */
export class TargetMissed extends Refusal {}

/** PostgreSQL exited during recovery. */
export class ServerExited extends Refusal {
  readonly log: string;

  constructor(problem: Problem, log: string) {
    super(problem);
    this.log = log;
  }
}

const POLL_MS = 50;
/** Each query starts a backend, which competes with the replay. */
const ASK = { shareOfAge: 1 / 30, intervalMaxMs: 700 };
/** The longest time for one WAL segment. */
const STALL_MS = 600_000;
/** How long a missing segment is retried. */
const RETRY_MS = 5_000;
/** Each new tablespace, and each change of max_connections or a similar setting in the WAL, takes a restart. */
const STARTS_MAX = 200;
const LOGIN_REFUSED = new Set(['28000', '3D000']);
const STATE = `SELECT pg_is_in_recovery() AS recovering, pg_last_wal_replay_lsn()::text AS lsn,
  CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END AS paused,
  EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
    AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream')) AS idle`;

/** Returns a description of where recovery stopped. The server keeps running, still in recovery. */
export async function recover(server: CopyServer, recovery: Recovery): Promise<string> {
  await server.kill();
  let { parameters } = await server.control();
  let libraries: Parameters | undefined;
  let { tuning = {} } = recovery;
  for (let starts = 1; starts <= STARTS_MAX; starts += 1) {
    await prepareStart(server, recovery);
    await lockTablespaces(server);
    await server.start({ ...tuning, ...libraries, ...recoveryParameters(recovery) }, parameters);
    const stopPoint = await awaitStop(server, recovery);
    server.local.signal.throwIfAborted();
    const needed = neverLower(parameters, (await server.control()).parameters);
    const isUnchanged = isDeepStrictEqual(parameters, needed);
    if (isUnchanged && stopPoint !== undefined) return stopPoint;
    const log = await server.log();
    await server.kill();
    parameters = needed;
    const creation = tablespaceCreationIn(log);
    if (creation !== undefined) await createTablespace(server, creation, await recovery.placeTablespace(creation));
    else if (libraries === undefined && needsLibraries(log))
      libraries = { shared_preload_libraries: (await librariesFor(server.local, server.dir)).all.join() };
    else if (isUnchanged) tuning = saferTuning(server, { ...recovery, tuning }, log);
  }
  throw server.failure(`recovery did not end after ${STARTS_MAX} starts`);
}

/** The settings for another attempt. Throws the failure if the tuning cannot have caused it. */
function saferTuning(server: CopyServer, recovery: Recovery, log: string): Parameters {
  const { recovery_prefetch: prefetch, ...sizes } = recovery.tuning ?? {};
  const isTooLarge = Object.keys(sizes).length > 0 && refusesSizes(log);
  // Reading ahead fails on a damaged segment, even if the target lies before it.
  if (!isTooLarge && (prefetch === undefined || wasStopped(log))) throw failureOf(server, recovery, log);
  const change = isTooLarge ? 'with the default buffers' : 'without recovery_prefetch';
  server.local.context.log.log('WARNING', `continuing recovery ${change}: ${failureIn(log)}`);
  return isTooLarge ? {} : sizes;
}

/** A restart replays some WAL again, which may need a limit that was lowered later. */
function neverLower(before: Parameters, now: Parameters): Parameters {
  const higher = Object.entries(before).filter(([name, value]) => Number(value) > Number(now[name]));
  return { ...now, ...Object.fromEntries(higher) };
}

/** With recovery.signal, PostgreSQL would promote at the end of the WAL, before the timeline number has been chosen. */
async function prepareStart({ dir, local }: CopyServer, { target }: Recovery): Promise<void> {
  const signal = target.kind === 'latest' ? 'standby.signal' : 'recovery.signal';
  await writeFileIfChanged({ path: join(dir, signal), mode: 0o600, owner: local.member.runAs }, '');
  for (const name of ['postmaster.pid', 'promote']) await removeFile(join(dir, name));
  await removeIdlePlaceholders(dir);
}

function recoveryParameters({ target: { kind, value }, isExclusive, timeline, restoreCommand }: Recovery): Parameters {
  const fetching = { restore_command: withMaskedSegments(restoreCommand), wal_retrieve_retry_interval: '1s' };
  // PostgreSQL refuses the number of a timeline whose history file has expired.
  if (kind === 'backup')
    return {
      ...fetching,
      recovery_target_timeline: 'current',
      recovery_target: 'immediate',
      recovery_target_action: 'pause',
    };
  return {
    ...fetching,
    recovery_target_timeline: String(timeline),
    ...(kind !== 'latest' && {
      [`recovery_target_${kind}`]: kind === 'time' ? value.replace('T', ' ').replace('Z', '+00') : value,
      recovery_target_inclusive: isExclusive ? 'off' : 'on',
      recovery_target_action: 'pause',
    }),
  };
}

/** Undefined if the server has exited, or has paused for another reason than the target. */
async function awaitStop(server: CopyServer, recovery: Recovery): Promise<string | undefined> {
  const { clock } = server.local.context;
  const startedMs = clock.bootMs();
  let segment = '';
  let sinceMs = startedMs;
  let askAtMs = startedMs;
  const look = async (): Promise<{ stopPoint: string | undefined } | undefined> => {
    if (!server.isRunning()) return { stopPoint: undefined };
    const current = server.currentSegment() ?? '';
    if (current.slice(8) > segment.slice(8)) {
      segment = current;
      sinceMs = clock.bootMs();
      recovery.onSegment(current);
    }
    const stillMs = clock.bootMs() - sinceMs;
    if (clock.bootMs() < askAtMs) return undefined;
    askAtMs = clock.bootMs() + Math.min(ASK.intervalMaxMs, (clock.bootMs() - startedMs) * ASK.shareOfAge);
    const state = await stateOf(server);
    const isEnd = state !== undefined && hasEnded(state, recovery, stillMs > RETRY_MS);
    if (isEnd) return { stopPoint: await stopPointOf(server, state, recovery) };
    if (stillMs > STALL_MS) throw notReached(recovery, `replay made no progress for ${STALL_MS / 60_000} minutes`);
    return undefined;
  };
  return (await poll(look, POLL_MS, deadlineFor(server.local, BULK_MS)))?.stopPoint;
}

interface State {
  readonly isRecovering: boolean;
  readonly isPaused: boolean;
  /** It has replayed all WAL that it can get. */
  readonly isIdle: boolean;
  readonly replayed: Lsn;
}

/** Undefined while the server accepts no connections. */
export async function stateOf(server: CopyServer): Promise<State | undefined> {
  if (!isReady(await readIfPresent(join(server.dir, 'postmaster.pid')))) return undefined;
  try {
    const row = await server.sql(STATE);
    return {
      isRecovering: row['recovering'] === true,
      isPaused: row['paused'] === true,
      isIdle: row['idle'] === true,
      replayed: lsnFromText(String(row['lsn'])) ?? lsn(0),
    };
  } catch (error) {
    if (error instanceof SqlFailure && !LOGIN_REFUSED.has(error.code ?? '')) return undefined;
    throw error instanceof SqlFailure
      ? server.failure(`the configured superuser cannot log in: ${error.message}`)
      : error;
  }
}

function hasEnded(state: State, { target, mustPass }: Recovery, isRetryOver: boolean): boolean {
  if (!state.isRecovering || state.isPaused) return true;
  return target.kind === 'latest' && state.isIdle && (state.replayed > (mustPass ?? 0n) || isRetryOver);
}

async function stopPointOf(server: CopyServer, state: State, recovery: Recovery): Promise<string | undefined> {
  const { target, mustPass, mustNotPass } = recovery;
  const at = lsnToText(state.replayed);
  // PostgreSQL 12 promotes if it does not find the target. Later versions exit.
  if (!state.isRecovering)
    throw new TargetMissed(notReached(recovery, `PostgreSQL ended recovery by itself at ${at}`).problem);
  if (mustNotPass !== undefined && state.replayed > mustNotPass)
    throw notReached(recovery, `WAL is missing at ${lsnToText(mustNotPass)}`);
  if (state.isPaused) return stopPointIn(await server.log());
  if (target.kind === 'latest' && state.replayed > (mustPass ?? 0n)) return 'at the end of the WAL';
  throw notReached(recovery, `replay stopped at ${at}, but the archive continues; the WAL there may be damaged`);
}

function failureOf(server: CopyServer, { target }: Recovery, log: string): Refusal {
  const detail = failureIn(log);
  return isTargetMissed(log)
    ? new TargetMissed(RESTORE_ERRORS.targetNotReached({ target: targetText(target), detail }))
    : new ServerExited(server.failure(detail).problem, log);
}

function notReached({ target }: Recovery, detail: string): Refusal {
  return new Refusal(RESTORE_ERRORS.targetNotReached({ target: targetText(target), detail }));
}
