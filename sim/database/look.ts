import type { LocalFitness } from '../../src/core/model/fitness.ts';
import type { ServerTrouble } from '../../src/core/model/healing.ts';
import { lsn } from '../../src/core/model/lsn.ts';
import type {
  DataDirectory,
  LocalPostgres,
  PrimaryStatus,
  Sender,
  Slot,
  SqlStatus,
  StandbyStatus,
} from '../../src/core/model/local-postgres.ts';
import { seen, type Seen, unknown } from '../../src/core/model/seen.ts';
import type { ClusterFiles } from './disk.ts';
import { healthOf } from './disk-fault.ts';
import { reportedLoss } from './lost-files.ts';
import { priorityOf } from './sync-names.ts';
import { isInUse } from './slots.ts';
import { positionOf } from './wal.ts';
import type { PgHost, PgServer } from './world.ts';

const OLDEST_VERSION = 130_016;
const VERSION = 150018;
const LOCK_TABLE_FULL: ServerTrouble = { kind: 'lockTable', text: 'out of shared memory' };
const NO_CHECKPOINT: ServerTrouble = { kind: 'broken', text: 'could not locate a valid checkpoint record' };
const DAMAGED: LocalFitness = {
  missingVolumes: [],
  isCheckingVolumes: false,
  concerns: [{ kind: 'damage', detail: 'a page has a wrong checksum' }],
  refusedLogins: [],
};

/** The current state of one PostgreSQL, as reported by status queries, pg_control and the process table. */
export function lookAt(host: PgHost): LocalPostgres {
  const { server, disk } = host;
  return {
    data: dataOf(host),
    postmaster: server?.id,
    starting: server !== undefined && server.phase === 'starting',
    sql: sqlOf(host, server),
    lastError: disk.lastError,
    exitedAfterCrash: server === undefined && disk.files?.exitedAfterCrash === true,
    loginRefused: undefined,
    health: healthOf(host, host.machine.agenda.nowMs),
    trouble: troubleOfFiles(disk.files) ?? troubleOf(server),
    lostFiles: reportedLoss(host),
    pauseNoted: disk.pauseNoted,
    ...(disk.files?.isAhead === true && { isAheadOfPrimary: true }),
    ...(host.collations && { fitness: host.collations.fitness() }),
    ...(disk.files?.pageDamage !== undefined && { fitness: DAMAGED }),
  };
}

const TROUBLES: readonly (readonly [RegExp, ServerTrouble['kind']])[] = [
  [/already been removed/, 'walRemoved'],
  [/invalid record/, 'walDamaged'],
  [/pg_hba/, 'credentials'],
  [/forked off/, 'diverged'],
  [/ahead of the WAL/, 'ahead'],
  [/does not exist/, 'slotMissing'],
  [/is active/, 'slotBusy'],
  [/system identifiers/, 'foreign'],
  [/timed out|refused|not accepting/, 'unreachable'],
];

function troubleOfFiles(files: ClusterFiles | undefined): ServerTrouble | undefined {
  if (files?.exitedForLocks === true) return LOCK_TABLE_FULL;
  return files?.isIncomplete === true ? NO_CHECKPOINT : undefined;
}

function troubleOf(server: PgServer | undefined): ServerTrouble | undefined {
  const text = server?.refusal;
  if (text === undefined || server?.receiver?.status === 'streaming') return undefined;
  const kind = TROUBLES.find(([pattern]) => pattern.test(text))?.[1];
  return kind === undefined ? undefined : { kind, text };
}

function dataOf(host: PgHost): DataDirectory {
  const { files, unfinished, defects } = host.disk;
  if (defects.has('unreadable')) return { kind: 'unreadable', why: 'pg_controldata is missing' };
  if (unfinished !== undefined) return { kind: 'unfinished', work: unfinished };
  if (files === undefined) return { kind: 'empty' };
  const end = positionOf(files.minRecoveryEnd);
  const wasStandby = files.control === 'shut down in recovery' || files.control === 'in archive recovery';
  return {
    kind: 'cluster',
    standbySignal: files.standbySignal,
    backupLabel: files.backupLabel,
    control: {
      state: files.control,
      systemId: files.systemId,
      checkpointLsn: lsn(files.checkpoint.lsn),
      redoLsn: lsn(files.checkpoint.lsn),
      checkpointTimeline: files.checkpoint.branch.timeline,
      checkpointEndLsn: files.control === 'shut down' ? lsn(files.log.lsn) : undefined,
      switchLsn: files.switchLsn === undefined ? undefined : lsn(files.switchLsn),
      minRecoveryEndLsn: wasStandby ? end.lsn : lsn(0),
      minRecoveryEndTimeline: wasStandby ? end.timeline : 0,
      rewindable: true,
    },
  };
}

function sqlOf(host: PgHost, server: PgServer | undefined): Seen<SqlStatus> {
  if (server === undefined) return unknown('no postmaster');
  if (server.phase === 'starting') return unknown('the database system is starting up');
  if (server.phase === 'stopping') return unknown('the database system is shutting down');
  if (server.rejection?.isTotal === true) return unknown('the session is rejected');
  const status = server.role === 'primary' ? primaryOf(server) : standbyOf(server);
  return seen(status, host.machine.bootMs());
}

function primaryOf(server: PgServer): PrimaryStatus {
  const { branch, lsn: end } = server.log();
  return {
    kind: 'primary',
    timeline: branch.timeline,
    flushLsn: lsn(end),
    senders: sendersOf(server),
    slots: slotsOf(server),
    sync: {
      names: server.shownSyncNames(),
      synchronousCommit: 'on',
      checkpointerAgrees: server.sync.isProven(),
    },
    serverVersion: server.world.behavior.spreadCheckpoints?.hasWaitEvent === false ? OLDEST_VERSION : VERSION,
    startedAt: startedAt(server),
  };
}

function standbyOf(server: PgServer): StandbyStatus {
  const replayed = positionOf(server.replayed());
  const held = server.replayedAll ? positionOf(server.log()) : replayed;
  const { receiver, follow } = server;
  return {
    kind: 'standby',
    timeline: held.timeline,
    receivedLsn: held.lsn,
    replayedLsn: replayed.lsn,
    replayedAt: null,
    replayPaused: false,
    replayStall: isReplayBlocked(server) ? 'blocked' : undefined,
    replayedAll: server.replayedAll,
    ...(server.log().lsn < (server.catchUpLsn ?? Infinity) && { mayLackWal: true }),
    ...(server.files.readableUntil && { hasUnreadableWal: true }),
    receiverRuns: receiver !== undefined,
    receiver:
      receiver?.status === 'streaming'
        ? {
            status: 'streaming',
            upstream: receiver.target.upstream,
            slot: receiver.target.slot,
            timeline: held.timeline,
            lastMessageAgeMs: receiver.messageAgeMs(),
          }
        : undefined,
    upstream: follow?.upstream,
    slots: slotsOf(server),
    senders: sendersOf(server),
    serverVersion: VERSION,
    startedAt: startedAt(server),
  };
}

function isReplayBlocked(server: PgServer): boolean {
  return server.world.agenda.nowMs < server.replayStalledUntilMs;
}

function sendersOf(server: PgServer): readonly Sender[] {
  return server.senders.map((each) => {
    const { names } = each;
    const standby = server.world.hosts.get(each.name)?.server;
    const flushed = each.flushedLsn === 0 ? undefined : lsn(each.flushedLsn);
    const syncPriority = priorityOf(names, each.name);
    return {
      name: each.name,
      user: 'replicator',
      clientAddress: each.name,
      state: each.state,
      syncState:
        syncPriority === 0
          ? 'async'
          : names?.method === 'any'
            ? 'quorum'
            : syncPriority <= (names?.count ?? 0)
              ? 'sync'
              : 'potential',
      syncPriority,
      sentLsn: lsn(each.sentLsn),
      writeLsn: flushed,
      flushLsn: flushed,
      replayLsn: standby && isReplayBlocked(standby) ? lsn(Math.min(each.flushedLsn, standby.replayed().lsn)) : flushed,
      slot: each.slot,
      hasReadSettings: each.hasRead,
      retransmissions: each.retransmissions,
    };
  });
}

function slotsOf(server: PgServer): readonly Slot[] {
  return [...server.files.slots].map(([name, slot]) => ({
    name,
    kind: slot.logical === undefined ? 'physical' : 'logical',
    active: isInUse(server, name),
    restartLsn: slot.restartLsn === undefined ? undefined : lsn(slot.restartLsn),
    isLost: slot.isLost,
    ...slot.logical,
    ...(slot.logical === undefined || slot.restartLsn === undefined ? {} : { confirmedFlushLsn: lsn(slot.restartLsn) }),
  }));
}

function startedAt(server: PgServer): string {
  return `boot+${Math.round(server.startedAtMs)}`;
}
