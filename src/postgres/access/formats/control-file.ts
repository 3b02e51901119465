// Decodes global/pg_control without starting pg_controldata, which would delay every change of leader.
import { lsn } from '../../../core/model/lsn.ts';
import { MAJOR_VERSIONS } from '../../../core/basics/major-versions.ts';
import { CHECKSUMS_ON, CONTROL_STATES, type ControlFile } from './control-data.ts';
import { crc32c } from './crc32c.ts';

const BYTES_MIN = 296;

const AT = {
  systemId: 0,
  version: 8,
  state: 16,
  checkpointLsn: 32,
  redoLsn: 40,
  checkpointTimeline: 48,
} as const;

/** These offsets, and those of the minimums, count from the end of the checkpoint record. */
const LATER_AT = { minRecoveryEndLsn: 8, minRecoveryEndTimeline: 16, walLogHints: 48 } as const;

const MINIMUMS_AT = {
  max_connections: 52,
  max_worker_processes: 56,
  max_wal_senders: 60,
  max_prepared_transactions: 64,
  max_locks_per_transaction: 68,
} as const;

/** Returns undefined for an unknown layout, or for a file that is damaged or was read during a write. */
export function decodeControlFile(bytes: Buffer): ControlFile | undefined {
  if (bytes.length < BYTES_MIN) return undefined;
  const layout = MAJOR_VERSIONS.find(({ control }) => control.version === bytes.readUInt32LE(AT.version))?.control;
  const state = CONTROL_STATES[bytes.readUInt32LE(AT.state)];
  if (layout === undefined || bytes.length < layout.crc + 4 || state === undefined) return undefined;
  if (crc32c(bytes.subarray(0, layout.crc)) !== bytes.readUInt32LE(layout.crc)) return undefined;
  const later = bytes.subarray(layout.checkpointEnd);
  return {
    control: {
      state,
      systemId: bytes.readBigUInt64LE(AT.systemId).toString(),
      checkpointLsn: lsn(bytes.readBigUInt64LE(AT.checkpointLsn)),
      checkpointTimeline: bytes.readUInt32LE(AT.checkpointTimeline),
      redoLsn: lsn(bytes.readBigUInt64LE(AT.redoLsn)),
      minRecoveryEndLsn: lsn(later.readBigUInt64LE(LATER_AT.minRecoveryEndLsn)),
      minRecoveryEndTimeline: later.readUInt32LE(LATER_AT.minRecoveryEndTimeline),
      rewindable: later.readUInt8(LATER_AT.walLogHints) !== 0 || bytes.readUInt32LE(layout.dataChecksums) > 0,
    },
    segmentBytes: BigInt(bytes.readUInt32LE(layout.segmentBytes)),
    hasChecksums: bytes.readUInt32LE(layout.dataChecksums) === CHECKSUMS_ON,
    standbyMinimums: new Map(Object.entries(MINIMUMS_AT).map(([name, at]) => [name, later.readInt32LE(at)])),
  };
}
