import { isRecord } from '../basics/json-record.ts';
import { RESTORE_PHASES, type Restored, type RestoreRecord, type RestoreRun } from '../model/restore.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { countField, fieldOf, isList, recordFromJson, textField, timelineFrom } from './fields.ts';

/** A later version may add fields, so the version is not compared. */
export function decodeRestore(text: string): Decoded<RestoreRecord | undefined> {
  const record = recordFromJson(text);
  if (record === undefined) return { value: undefined, why: 'not a JSON object' };
  return { value: { run: runFrom(fieldOf(record, 'run')), restored: restoredFrom(fieldOf(record, 'restored')) } };
}

export function encodeRestore({ run, restored }: RestoreRecord): string {
  return compactJson({
    version: 1,
    run,
    restored: restored && {
      member: restored.member,
      system_id: restored.systemId,
      timeline: restored.timeline,
      major: restored.major,
      checkpoint: restored.checkpoint,
      replaced_system_id: restored.replacedSystemId,
      earlier_system_ids: restored.earlierSystemIds?.length === 0 ? undefined : restored.earlierSystemIds,
    },
  });
}

function runFrom(value: unknown): RestoreRun | undefined {
  if (!isRecord(value)) return undefined;
  const id = textField(value, 'id');
  const member = textField(value, 'member');
  const phase = RESTORE_PHASES.find((known) => known === fieldOf(value, 'phase'));
  if (id === undefined || member === undefined || phase === undefined) return undefined;
  const kind = textField(value, 'kind');
  const overwrites = fieldOf(value, 'overwrites') === true;
  return { id, member, phase, ...(kind !== undefined && { kind }), ...(overwrites && { overwrites }) };
}

function restoredFrom(value: unknown): Restored | undefined {
  if (!isRecord(value)) return undefined;
  const systemId = textField(value, 'system_id');
  const timeline = timelineFrom(fieldOf(value, 'timeline'));
  if (systemId === undefined || timeline === undefined) return undefined;
  const earlier = fieldOf(value, 'earlier_system_ids');
  return {
    member: textField(value, 'member'),
    systemId,
    timeline,
    major: countField(value, 'major'),
    checkpoint: textField(value, 'checkpoint'),
    replacedSystemId: textField(value, 'replaced_system_id'),
    ...(isList(earlier) && { earlierSystemIds: earlier.filter((id) => typeof id === 'string') }),
  };
}
