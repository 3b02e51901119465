import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { backOffMs } from '../../../core/model/back-off.ts';
import type { ServerTrouble } from '../../../core/model/healing.ts';
import type { ControlData, LocalPostgres, StandbyStatus } from '../../../core/model/local-postgres.ts';
import { lsnToText, maxLsn } from '../../../core/model/lsn.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { inEffect, readSettings } from '../../access/conf/read-settings.ts';
import { confPathOf, type PostgresOptions } from '../../access/base/options.ts';
import { upstreamFromConninfo } from '../../access/sql/conninfo.ts';
import { hasReceivedRecord, segmentName, segmentSize } from '../../access/formats/wal-segments.ts';
import { probeUpstream, type WalNeed } from './upstream-probe.ts';

/** A WAL receiver that is only reconnecting is back within this time. */
const STALLED_MS = 2_000;
const PROBE_MS = 5_000;
/** The pause between probes doubles from the first value to the second. */
const PAUSE_MS_MIN = 2_000;
const PAUSE_MS_MAX = 30_000;

type Observed = Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>;

interface Stall {
  /** Changes when the standby makes progress, restarts or gets another upstream. */
  readonly key: string;
  dueMs: number;
  probes: number;
  /** Replay has asked for more WAL at this position, so it is not merely paused or delayed. */
  hasWaited: boolean;
  trouble: ServerTrouble | undefined;
  /** Looked for only if the probe found nothing wrong with the upstream. */
  damage?: Damage | undefined;
}

interface Damage {
  readonly trouble: ServerTrouble;
  /** False if the received WAL seems to end inside a record, as it can after any lost connection. */
  readonly isCertain: boolean;
}

/** The upstream cannot replace damaged WAL after one of these. Other log messages may be left from an earlier problem. */
const UNUSABLE_UPSTREAM: ReadonlySet<ServerTrouble['kind']> = new Set(['walRemoved', 'diverged', 'ahead', 'foreign']);

/** Probes the upstream in the background while a standby neither streams nor makes progress. */
export class StallWatch {
  readonly #options: PostgresOptions;
  #stall: Stall | undefined;
  #isProbing = false;

  constructor(options: PostgresOptions) {
    this.#options = options;
  }

  /** Combines the last probe with the log, whose wording is preferred unless the probe found a cause that needs a repair. */
  orLogged(logged: ServerTrouble | undefined): ServerTrouble | undefined {
    const { trouble: probed, damage } = this.#stall ?? {};
    if (probed === undefined) return damageOrLogged(damage, logged);
    const needsRepair = probed.kind === 'walRemoved' || probed.kind === 'diverged';
    return needsRepair && logged?.kind !== probed.kind && logged?.kind !== 'diverged' ? probed : (logged ?? probed);
  }

  forget(): void {
    this.#stall = undefined;
  }

  /** To be called at each observation of a server that is not streaming. Does not wait. */
  consider({ data, postmaster, sql }: Observed, waitsForWal: boolean): void {
    if (data.kind !== 'cluster' || !data.standbySignal || postmaster === undefined) return this.forget();
    const standby = sql.kind === 'seen' && sql.value.kind === 'standby' ? sql.value : undefined;
    const stall = this.#stallAt(`${postmaster.pid} ${progressOf(standby, data.control)}`);
    stall.hasWaited = (stall.hasWaited || waitsForWal) && standby?.replayStall === undefined;
    this.#probeIfDue(stall, standby, data.control);
  }

  #probeIfDue(stall: Stall, standby: StandbyStatus | undefined, control: ControlData): void {
    if (this.#isProbing || this.#options.clock.bootMs() < stall.dueMs) return;
    if (standby === undefined) void this.#probe(stall, needOfClosedServer(this.#options, control));
    else if (stall.hasWaited) void this.#probe(stall, Promise.resolve(needOf(standby, control)));
  }

  #stallAt(key: string): Stall {
    if (this.#stall?.key === key) return this.#stall;
    const dueMs = this.#options.clock.bootMs() + STALLED_MS;
    this.#stall = { key, dueMs, probes: 0, hasWaited: false, trouble: undefined };
    return this.#stall;
  }

  async #probe(stall: Stall, pending: Promise<WalNeed | undefined>): Promise<void> {
    const { clock } = this.#options;
    this.#isProbing = true;
    const need = await pending.catch(() => undefined);
    stall.trouble = need && (await probeUpstream(this.#options, need, deadlineIn(clock, PROBE_MS)));
    stall.damage = need && stall.trouble === undefined ? await damageOf(this.#options, need) : undefined;
    stall.probes += 1;
    stall.dueMs = clock.bootMs() + backOffMs(stall.probes, PAUSE_MS_MIN, PAUSE_MS_MAX);
    this.#isProbing = false;
  }
}

function damageOrLogged(damage: Damage | undefined, logged: ServerTrouble | undefined): ServerTrouble | undefined {
  if (logged === undefined) return damage?.trouble;
  return damage?.isCertain === true && !UNUSABLE_UPSTREAM.has(logged.kind) ? damage.trouble : logged;
}

/** Replay is asking for WAL that has already been received. Never throws. */
async function damageOf({ dataDir }: PostgresOptions, { position, replayedLsn }: WalNeed): Promise<Damage | undefined> {
  if (replayedLsn === undefined) return undefined;
  const isCertain = await hasReceivedRecord(join(dataDir, 'pg_wal'), replayedLsn, position);
  if (isCertain === undefined) return undefined;
  const text = `replay cannot read the record at ${lsnToText(replayedLsn)}, although WAL was received up to ${lsnToText(position.lsn)}`;
  return { trouble: { kind: 'walDamaged', text }, isCertain };
}

function progressOf(standby: StandbyStatus | undefined, control: ControlData): string {
  if (standby === undefined) return String(control.minRecoveryEndLsn);
  return [standby.upstream?.host, standby.upstream?.port, standby.timeline, standby.replayedLsn].join(' ');
}

function needOf(standby: StandbyStatus, { systemId }: ControlData): WalNeed | undefined {
  const { upstream, timeline, receivedLsn, replayedLsn } = standby;
  const position = { timeline, lsn: maxLsn(receivedLsn ?? replayedLsn, replayedLsn) };
  return upstream && { upstream, systemId, position, replayedLsn };
}

/**
 * A standby that accepts no connections yet must replay up to the position in pg_control. That it depends on its upstream
 * for this is certain only if pg_wal lacks the segment and there is no archive; otherwise the result is undefined.
 */
async function needOfClosedServer(options: PostgresOptions, control: ControlData): Promise<WalNeed | undefined> {
  const { dataDir } = options;
  const settings = inEffect(await readSettings(confPathOf(options)));
  const upstream = upstreamFromConninfo(settings.get('primary_conninfo')?.value ?? '');
  if (upstream === undefined || (settings.get('restore_command')?.value ?? '') !== '') return undefined;
  const { systemId, checkpointLsn, checkpointTimeline, minRecoveryEndLsn, minRecoveryEndTimeline } = control;
  const position = {
    timeline: Math.max(checkpointTimeline, minRecoveryEndTimeline),
    lsn: maxLsn(checkpointLsn, minRecoveryEndLsn),
  };
  const walDir = join(dataDir, 'pg_wal');
  const bytes = await segmentSize(walDir);
  // The last byte that is needed, on any timeline.
  const segment = bytes === undefined ? undefined : segmentName(0, position.lsn - 1n, bytes).slice(8);
  if ((await readdir(walDir)).some((name) => name.slice(8) === segment)) return undefined;
  return { upstream, systemId, position, replayedLsn: undefined };
}
