// Keeps WAL that the primary has not archived yet, so that this member can archive it after a failover. The replication slot is
// temporary: if the feature host dies, nothing is left that could fill the disk.
import { join } from 'node:path';
import { LSN_ZERO, type Lsn, lsn, lsnFromText, lsnToText, maxLsn } from '../../../core/model/lsn.ts';
import { roomForWal } from '../../../postgres/observe/storage/wal-room-watch.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import { pause } from '../../../system/deadline.ts';
import { volumeOf } from '../../../system/disk-space.ts';
import { canWaitForTemporaryFiles } from '../../disk/wal-backlog.ts';
import type { Query } from '../../feature.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { recordAt } from '../records.ts';
import { isSuspended } from './suspension.ts';

export interface KeptWal {
  readonly position: Lsn;
  readonly slotLsn: Lsn;
  readonly archivedLsn: Lsn;
  readonly limitBytes: number;
  readonly freeBytes: number;
}

type Setups = readonly [RepositorySetup, RepositorySetup];

/** Near the longest timer that Node.js and statement_timeout allow. */
const SESSION_MS = 2_000_000_000;
const SEGMENT_BYTES_MIN = 1_048_576n;
const ADVANCE_EVERY_MS = 2_000;
const SLOT = `'kornak_unarchived_' || pg_backend_pid()`;
/** The last free slot is left for a member. */
const CREATE = `SELECT pg_create_physical_replication_slot(${SLOT}, true, true)::text
  WHERE (SELECT count(*) FROM pg_replication_slots) + 1 < current_setting('max_replication_slots')::int`;
const POSITIONS = `SELECT restart_lsn::text AS slot,
  CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END::text AS position
  FROM pg_replication_slots WHERE slot_name = ${SLOT}`;

/** Where the slot belongs. It never holds more than the limit, or more than half of the space that is left for WAL. */
export function slotTarget({ position, slotLsn, archivedLsn, limitBytes, freeBytes }: KeptWal): Lsn {
  const keptBytes = Math.min(limitBytes, Math.floor((freeBytes + Number(position - slotLsn)) / 2));
  const wanted = maxLsn(archivedLsn, lsn(position - BigInt(keptBytes)));
  return maxLsn(slotLsn, wanted < position ? wanted : position);
}

/** Holds the slot for as long as `isWanted` is true and the server runs. */
export async function keepUnarchivedWal(setups: Setups, isWanted: () => boolean): Promise<void> {
  const [setup] = setups;
  const { context, member } = setup;
  const goesOn = (): boolean => isWanted() && context.settings().keepWalBytes > 0 && !context.signal.aborted;
  if (!goesOn()) return;
  try {
    await member.sql({ timeoutMs: SESSION_MS, signal: context.signal }, async (query) => {
      await query(CREATE);
      while (goesOn() && (await advance(setups, query)))
        await pause(ADVANCE_EVERY_MS, setup.deadline(ADVANCE_EVERY_MS));
    });
  } catch (error) {
    // The server has stopped. The next call creates a new slot.
    if (!(error instanceof SqlFailure)) throw error;
  }
}

/** Every repository that is not suspended has the WAL before this position. */
function archivedEverywhere(setups: Setups): Lsn {
  const [one = LSN_ZERO, other = one] = setups
    .filter((setup) => setup.isConfigured && !isSuspended(setup))
    .map(({ context }) => lsnFromText(recordAt(context.keys, 'archive')?.archived_lsn ?? '') ?? LSN_ZERO);
  return one < other ? one : other;
}

/** False if there is no slot. */
async function advance(setups: Setups, query: Query): Promise<boolean> {
  const [{ context, member }] = setups;
  const [row] = await query(POSITIONS);
  const [slotLsn, position] = [row?.['slot'], row?.['position']].map((text) => lsnFromText(String(text)));
  if (slotLsn === undefined || position === undefined) return false;
  const archivedLsn = archivedEverywhere(setups);
  const limitBytes = context.settings().keepWalBytes;
  // Moving the slot by less than the smallest segment would free no space worth measuring.
  if (archivedLsn <= slotLsn && position - slotLsn < SEGMENT_BYTES_MIN) return true;
  const kept = { position, slotLsn, archivedLsn, limitBytes };
  const volume = await volumeOf(join(member.dataDir, 'pg_wal'));
  const { freeBytes } = volume;
  // Temporary files must not cost WAL. They are counted only if the free space decides.
  const isShort = slotTarget({ ...kept, freeBytes }) > slotTarget({ ...kept, freeBytes: 2 * limitBytes });
  const roomBytes = isShort && canWaitForTemporaryFiles(volume) ? await roomForWal(member.dataDir) : freeBytes;
  const target = slotTarget({ ...kept, freeBytes: roomBytes });
  if (target > slotLsn) await query(`SELECT pg_replication_slot_advance(${SLOT}, $1)::text`, [lsnToText(target)]);
  return true;
}
