import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { LSN_ZERO, lsnFromText, type Lsn } from '../../../core/model/lsn.ts';
import type { ControlData, ControlState } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { lastLines, runProgram } from '../../../system/run-program.ts';
import { accountForNamedPrograms } from '../../../system/named-programs.ts';

export interface ControlFile {
  readonly control: ControlData;
  readonly segmentBytes: bigint;
  /** Every page has a checksum. */
  readonly hasChecksums: boolean;
  /** Parameters that a standby must not start below, by their names in postgresql.conf. */
  readonly standbyMinimums: ReadonlyMap<string, number>;
}

/** From PostgreSQL 19 on, higher numbers mean that checksums are being turned on or off. */
export const CHECKSUMS_ON = 1;

/** In the order of their numbers in pg_control. */
export const CONTROL_STATES: readonly ControlState[] = [
  'starting up',
  'shut down',
  'shut down in recovery',
  'shutting down',
  'in crash recovery',
  'in archive recovery',
  'in production',
];

const MINIMUMS: readonly (readonly [label: string, parameter: string])[] = [
  ['max_connections setting', 'max_connections'],
  ['max_worker_processes setting', 'max_worker_processes'],
  ['max_wal_senders setting', 'max_wal_senders'],
  ['max_prepared_xacts setting', 'max_prepared_transactions'],
  ['max_locks_per_xact setting', 'max_locks_per_transaction'],
];

/** Runs pg_controldata. */
export async function readControlData(
  program: string,
  dataDir: string,
  deadline: Deadline,
): Promise<Result<ControlFile>> {
  const result = await runProgram({
    program,
    args: [dataDir],
    runAs: accountForNamedPrograms(),
    deadline,
    env: { LC_ALL: 'C' },
  });
  if (result.kind !== 'exited' || result.code !== 0) {
    return failed(`${program} could not read ${dataDir}: ${lastLines(result.stderr, 3)}`);
  }
  const file = controlDataFromText(result.stdout);
  return file === undefined ? failed(`could not parse the output of ${program} for ${dataDir}`) : succeeded(file);
}

/** The lines of pg_controldata's output, by label. */
export function controlFields(text: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>();
  for (const line of text.split('\n')) {
    const colon = line.indexOf(':');
    if (colon > 0) fields.set(line.slice(0, colon).replace(/^Current /, ''), line.slice(colon + 1).trim());
  }
  return fields;
}

export function controlDataFromText(text: string): ControlFile | undefined {
  const fields = controlFields(text);
  const state = CONTROL_STATES.find((known) => known === fields.get('Database cluster state'));
  const systemId = fields.get('Database system identifier');
  const checkpointLsn = lsnFromText(fields.get('Latest checkpoint location') ?? '');
  if (state === undefined || systemId === undefined || checkpointLsn === undefined) return undefined;
  const position = (label: string): Lsn => lsnFromText(fields.get(label) ?? '') ?? LSN_ZERO;
  return {
    control: {
      state,
      systemId,
      checkpointLsn,
      checkpointTimeline: Number(fields.get("Latest checkpoint's TimeLineID") ?? 0),
      redoLsn: position("Latest checkpoint's REDO location"),
      minRecoveryEndLsn: position('Minimum recovery ending location'),
      minRecoveryEndTimeline: Number(fields.get("Min recovery ending loc's timeline") ?? 0),
      rewindable: fields.get('wal_log_hints setting') === 'on' || Number(fields.get('Data page checksum version')) > 0,
    },
    segmentBytes: BigInt(fields.get('Bytes per WAL segment') ?? 0),
    hasChecksums: Number(fields.get('Data page checksum version')) === CHECKSUMS_ON,
    standbyMinimums: minimumsOf(fields),
  };
}

function minimumsOf(fields: ReadonlyMap<string, string>): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const [label, parameter] of MINIMUMS) {
    const value = Number(fields.get(label));
    if (fields.has(label) && Number.isInteger(value)) found.set(parameter, value);
  }
  return found;
}
