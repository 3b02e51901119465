import { isRecord } from '../basics/json-record.ts';
import { type Migration, MIGRATION_PHASES } from '../model/migration.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { countField, recordFromJson, textField } from './fields.ts';

export function encodeMigration({ phase, leader, timeline, systemId, wasPaused, members }: Migration): string {
  return compactJson({ version: 1, phase, leader, timeline, system_id: systemId, was_paused: wasPaused, members });
}

/** Later versions keep the fields of version 1. */
export function decodeMigration(text: string): Decoded<Migration | undefined> {
  const record = recordFromJson(text) ?? {};
  const phase = MIGRATION_PHASES.find((each) => each === record['phase']);
  const leader = textField(record, 'leader');
  const systemId = textField(record, 'system_id');
  const timeline = countField(record, 'timeline');
  const urls = record['members'];
  if (
    phase === undefined ||
    leader === undefined ||
    systemId === undefined ||
    timeline === undefined ||
    !isRecord(urls)
  )
    return { value: undefined, why: 'not a migration record' };
  const members = Object.fromEntries(Object.keys(urls).map((name) => [name, textField(urls, name) ?? '']));
  return { value: { phase, leader, timeline, systemId, wasPaused: record['was_paused'] === true, members } };
}
