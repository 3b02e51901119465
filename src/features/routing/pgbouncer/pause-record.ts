// The record of the latest pause. A restarted router continues from it. The resumer and the gate check it before they act.
import { countField, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { replaceFile } from '../../../system/write-file.ts';
import { type Hold, VERSION } from '../records.ts';

export interface PauseRecord extends Hold {
  /** The deadline, by `machineMs`. */
  readonly untilMs: number;
  readonly isOver: boolean;
}

const FILE = storedFile({ version: VERSION, schema: decode, ifUnreadable: 'ignore' });

/** A monotonic clock that all processes on this machine share. It starts again at boot. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** Undefined if the file is missing or invalid. */
export function readPauseRecord(path: string): Promise<PauseRecord | undefined> {
  return FILE.read(path).catch(() => undefined);
}

function decode(record: JsonRecord): PauseRecord | undefined {
  const id = textField(record, 'id');
  const [term, pauseMs, untilMs] = ['term', 'pauseMs', 'untilMs'].map((field) => countField(record, field));
  if (id === undefined || term === undefined || pauseMs === undefined || untilMs === undefined) return undefined;
  return { id, term, pauseMs, untilMs, isOver: record['isOver'] === true };
}

/** A deadline that is further away than the pause is long comes from before a reboot. */
export function isInEffect({ isOver, untilMs, pauseMs }: PauseRecord, nowMs: number): boolean {
  return !isOver && nowMs < untilMs && untilMs - nowMs <= pauseMs;
}

/** The start of a pause is not synced, because clients are waiting and a reboot resumes PgBouncer. Its end is, so that no router repeats it. */
export async function writePauseRecord(path: string, record: PauseRecord): Promise<void> {
  await replaceFile({ path, mode: 0o644, owner: undefined, isVolatile: !record.isOver }, FILE.text(record));
}
