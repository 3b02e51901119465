// Carries over the replication slots and origins that pg_upgrade drops.
import { readdir, readFile } from 'node:fs/promises';
import { endianness } from 'node:os';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { segmentSize } from '../../../postgres/access/formats/wal-segments.ts';
import { describeRecords, waldumpOf } from '../../../postgres/access/wal/waldump.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import type { Parameters } from '../../copies/server-settings.ts';
import { deadlineFor, type Instance } from '../../copies/instance.ts';
import type { Checkpoint } from '../protocol.ts';
import type { PgUpgrade } from './pg-upgrade.ts';
import { stepFailure } from './programs.ts';
import { NO_ARCHIVE } from './workshop.ts';

/** A row of pg_replication_slots. */
export interface Slot {
  readonly slot_name: string;
  /** Null for a physical slot. */
  readonly plugin: string | null;
  readonly database: string | null;
  readonly active: boolean;
  readonly confirmed_flush_lsn: string | null;
  readonly two_phase?: boolean;
  readonly failover?: boolean;
}

export interface Replication {
  readonly slots: readonly Slot[];
  /** Without those of subscriptions. */
  readonly origins: readonly { readonly id: number; readonly name: string }[];
}

/** From this version on, pg_upgrade keeps logical slots and the positions of subscriptions. */
export const KEEPS_LOGICAL_SINCE = 17;
/** pg_recvlogical and others confirm every 10 s. */
const DRAIN_MS = 15_000;
const POLL_MS = 20;
const WALDUMP_MS = 60_000;
const RECORDS_MAX = 50_000;

export async function readReplication(query: Query): Promise<Replication> {
  const [row] = await query(`SELECT
    (SELECT coalesce(json_agg(s), '[]') FROM pg_replication_slots s WHERE NOT temporary) AS slots,
    (SELECT coalesce(json_agg(json_build_object('id', roident::int, 'name', roname) ORDER BY roident), '[]')
      FROM pg_replication_origin WHERE roname !~ '^pg_') AS origins`);
  return row as unknown as Replication;
}

export function logicalSlots({ slots }: Replication): readonly Slot[] {
  return slots.filter(({ plugin }) => plugin !== null);
}

/**
 * The logical slots that replicas keep a copy of. Without one, a replica that is promoted soon after the upgrade would create the slot
 * at a later position. PostgreSQL synchronizes a failover slot itself, and a copy would be in its way.
 */
export function copiedSlots(replication: Replication, { config, slots }: ClusterView): readonly string[] {
  const carried = slots?.value?.slots.map(({ name }) => name) ?? [];
  const kept = new Set([...Object.keys(config.value?.permanentSlots ?? {}), ...carried]);
  return logicalSlots(replication)
    .filter(({ slot_name: name, failover }) => failover !== true && kept.has(name))
    .map(({ slot_name: name }) => name);
}

/** PostgreSQL 18 no longer takes the limit on origins from max_replication_slots, and older versions refuse its new setting. */
export function originSettings(limit: number | undefined): Parameters {
  return limit === undefined ? {} : { max_active_replication_origins: String(limit) };
}

/** Waits until every logical consumer has confirmed all WAL that exists now. */
export function drainSlots(local: Instance, onWait: (awaited: string) => void): Promise<Replication> {
  return local.member.sql({ timeoutMs: 2 * DRAIN_MS, signal: local.signal }, async (query) => {
    const end = positionOf((await query('SELECT pg_current_wal_flush_lsn()::text AS lsn'))[0]?.['lsn']);
    let slot: string | undefined;
    const look = async (): Promise<Replication | undefined> => {
      const now = await readReplication(query);
      slot = logicalSlots(now).find((each) => positionOf(each.confirmed_flush_lsn) < end)?.slot_name;
      if (slot !== undefined) onWait(`the consumer of slot ${slot} to catch up`);
      return slot === undefined ? now : undefined;
    };
    const drained = await poll(look, POLL_MS, deadlineFor(local, DRAIN_MS));
    if (drained !== undefined) return drained;
    throw new Refusal(
      UPGRADE_ERRORS.slot({ slot: slot ?? '', reason: `it did not catch up within ${DRAIN_MS / 1000} s` }),
    );
  });
}

/** For the stopped primary. Before version 17 a shutdown does not save the slots' positions, so the WAL must show that nothing followed. */
export async function assertDrained(old: Instance, replication: Replication, checkpoint: Checkpoint): Promise<void> {
  if (old.binaries.majorVersion >= KEEPS_LOGICAL_SINCE) return;
  const added = (await readdir(join(old.dataDir, 'pg_replslot'))).find(
    (name) => !replication.slots.some((slot) => slot.slot_name === name),
  );
  if (added !== undefined)
    throw stepFailure(old, `replication slot ${added} was created while the cluster was stopping`);
  for (const { slot_name: slot, confirmed_flush_lsn: start } of logicalSlots(replication)) {
    const records = await recordsFrom(old, checkpoint.timeline, start).catch((error: unknown) => {
      throw new Refusal(UPGRADE_ERRORS.slot({ slot, reason: `its WAL could not be read: ${reasonOf(error)}` }));
    });
    if (!hasNoChanges(records, checkpoint))
      throw new Refusal(
        UPGRADE_ERRORS.slot({
          slot,
          reason: `the primary was written to after ${start}, the last position that it confirmed`,
        }),
      );
  }
}

/** pg_waldump's description of the records that follow a slot's position. */
async function recordsFrom(local: Instance, timeline: number, start: string | null): Promise<string> {
  const { dataDir, binaries, member } = local;
  const from = lsnFromText(start ?? '');
  const segmentBytes = await segmentSize(join(dataDir, 'pg_wal'));
  if (from === undefined || segmentBytes === undefined) return '';
  const options = { binNames: member.config().postgresql.binNames, runAs: member.runAs };
  const waldump = waldumpOf({ binaries, options, deadline: deadlineFor(local, WALDUMP_MS) });
  const scan = { dataDir, segmentBytes, timeline, from, limit: RECORDS_MAX };
  const chunks: string[] = [];
  await describeRecords(waldump, scan, (chunk) => chunks.push(chunk));
  return chunks.join('');
}

/** Whether pg_waldump's output reaches the checkpoint, and has nothing that a consumer would receive. */
function hasNoChanges(records: string, checkpoint: Checkpoint): boolean {
  const last = [...records.matchAll(/, lsn: (\w+\/\w+),/g)].at(-1)?.[1];
  const change = /^rmgr: (LogicalMessage|Transaction .* desc: (COMMIT|PREPARE|ABORT_PREPARED))/m;
  return positionOf(last) === positionOf(checkpoint.lsn) && !change.test(records);
}

/**
 * Creates the slots and origins before any client can write. `first` runs on the same private server, before the logical slots exist.
 * `-b` keeps autovacuum from changing the files that the old directory shares.
 */
export async function recreateReplication(
  upgrade: PgUpgrade,
  replication: Replication,
  first?: () => Promise<void>,
): Promise<void> {
  const { old, next, workshop, oldDir, newDir, settings } = upgrade;
  const { slots, origins } = replication;
  if (slots.length + origins.length === 0 && first === undefined) return;
  const positions = origins.length === 0 ? undefined : await originPositions(oldDir);
  const options = `-b ${await workshop.options(next, newDir, { ...NO_ARCHIVE, ...settings, fsync: 'off' })}`;
  await workshop.withServer(next, newDir, options, async () => {
    await first?.();
    await workshop.sql(next, 'template1', async (query) => {
      for (const slot of slots.filter(({ plugin }) => plugin === null))
        await query('SELECT pg_create_physical_replication_slot($1, true)', [slot.slot_name]);
      for (const { id, name } of origins) {
        await query('SELECT pg_replication_origin_create($1) WHERE pg_replication_origin_oid($1) IS NULL', [name]);
        if (positions?.has(id) === true)
          await query('SELECT pg_replication_origin_advance($1, $2)', [name, positions.get(id)]);
      }
    });
    if (old.binaries.majorVersion >= KEEPS_LOGICAL_SINCE) return;
    for (const { slot_name: name, database, plugin, two_phase: isTwoPhase = false } of logicalSlots(replication))
      await workshop.sql(next, database ?? '', (query) =>
        query('SELECT pg_create_logical_replication_slot($1, $2, false, $3)', [name, plugin, isTwoPhase]),
      );
  });
}

/** As of the shutdown. Between a magic number and a checksum, the file has a 16-bit id and an aligned LSN for each origin. */
async function originPositions(dir: string): Promise<ReadonlyMap<number, string>> {
  const bytes = await readFile(join(dir, 'pg_logical/replorigin_checkpoint'));
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const isLittle = endianness() === 'LE';
  const positions = new Map<number, string>();
  for (let at = 4; at + 16 <= bytes.length; at += 16)
    positions.set(data.getUint16(at, isLittle), lsnToText(lsn(data.getBigUint64(at + 8, isLittle))));
  return positions;
}

function positionOf(text: unknown): bigint {
  return lsnFromText(String(text)) ?? 0n;
}
