// Encodes a heartbeat as one short line that older and newer versions can read.
import { countField, recordFromJson, textField } from '../../core/layout/fields.ts';
import type { Beat, BeatState } from '../../core/model/leader-signs.ts';

const VERSION = 1;
const STATES: readonly BeatState[] = ['leads', 'stopping', 'resigns', 'withheld'];

export function beatLine({ term, state, renewMs }: Beat): string {
  return `${JSON.stringify({ v: VERSION, reign: term, state, renewMs: Math.ceil(renewMs) })}\n`;
}

/**
 * Undefined if the line is not a heartbeat. Unknown fields are ignored. An unknown state does not mean that the leader
 * continues, so it is treated as a planned stop, and the lease decides.
 */
export function beatFrom(line: string): Beat | undefined {
  const record = recordFromJson(line);
  const version = record && countField(record, 'v');
  const term = record && countField(record, 'reign');
  const renewMs = record && countField(record, 'renewMs');
  if (record === undefined || version === undefined || version < 1 || term === undefined || term < 1) return undefined;
  if (renewMs === undefined || renewMs < 1) return undefined;
  const reported = textField(record, 'state');
  return { term, renewMs, state: STATES.find((state) => state === reported) ?? 'stopping' };
}
