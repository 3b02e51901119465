// Decodes global/pg_control without starting pg_controldata, which would delay every change of leader. The layout is that of
// PostgreSQL 12 to 18 on 64-bit little-endian machines.
import { lsn } from '../../core/model/lsn.ts';
import { CONTROL_STATES, type ControlFile } from './control-data.ts';
import { crc32c } from '../wal/crc32c.ts';

/** The offset of the checksum, for each value of pg_control_version. */
const CHECKSUM_AT: ReadonlyMap<number, number> = new Map([
  [1201, 288],
  [1300, 288],
  [1700, 288],
  [1800, 292],
]);
const BYTES_MIN = 296;

const AT = {
  systemId: 0,
  version: 8,
  state: 16,
  checkpointLsn: 32,
  redoLsn: 40,
  checkpointTimeline: 48,
  minRecoveryEndLsn: 136,
  minRecoveryEndTimeline: 144,
  walLogHints: 176,
  checksumVersion: 252,
} as const;

const MINIMUMS_AT = {
  max_connections: 180,
  max_worker_processes: 184,
  max_wal_senders: 188,
  max_prepared_transactions: 192,
  max_locks_per_transaction: 196,
} as const;

/** Returns undefined for an unknown layout, or for a file that is damaged or was read during a write. */
export function decodeControlFile(bytes: Buffer): ControlFile | undefined {
  if (bytes.length < BYTES_MIN) return undefined;
  const checksumAt = CHECKSUM_AT.get(bytes.readUInt32LE(AT.version));
  const state = CONTROL_STATES[bytes.readUInt32LE(AT.state)];
  if (checksumAt === undefined || state === undefined) return undefined;
  if (crc32c(bytes, 0, checksumAt) !== bytes.readUInt32LE(checksumAt)) return undefined;
  return {
    control: {
      state,
      systemId: bytes.readBigUInt64LE(AT.systemId).toString(),
      checkpointLsn: lsn(bytes.readBigUInt64LE(AT.checkpointLsn)),
      checkpointTimeline: bytes.readUInt32LE(AT.checkpointTimeline),
      minRecoveryEndLsn: lsn(bytes.readBigUInt64LE(AT.minRecoveryEndLsn)),
      minRecoveryEndTimeline: bytes.readUInt32LE(AT.minRecoveryEndTimeline),
      rewindable: bytes.readUInt8(AT.walLogHints) !== 0 || bytes.readUInt32LE(AT.checksumVersion) > 0,
    },
    redoLsn: lsn(bytes.readBigUInt64LE(AT.redoLsn)),
    standbyMinimums: new Map(Object.entries(MINIMUMS_AT).map(([name, at]) => [name, bytes.readInt32LE(at)])),
  };
}
