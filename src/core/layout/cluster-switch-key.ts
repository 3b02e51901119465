import { type ClusterSwitch, SWITCH_PHASES } from '../model/cluster-switch.ts';
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { lsnField, recordFromJson, textField, timelineFrom } from './fields.ts';

const INVALID = { value: undefined, why: 'not a record of a switchover between clusters' };

export function encodeClusterSwitch({
  systemId,
  catchUp,
  addedSlot,
  secondArchive,
  final,
  ...rest
}: ClusterSwitch): string {
  return compactJson({
    version: 1,
    ...rest,
    system_id: systemId,
    catch_up: catchUp,
    added_slot: addedSlot,
    second_archive: secondArchive,
    final_timeline: final?.timeline,
    final_lsn: final?.lsn,
  });
}

/** Later versions keep the fields of version 1. */
export function decodeClusterSwitch(json: string): Decoded<ClusterSwitch | undefined> {
  const record = recordFromJson(json) ?? {};
  const { role, forward, reverse, address } = record;
  const phase = SWITCH_PHASES.find((each) => each === record['phase']);
  if ((role !== 'source' && role !== 'target') || phase === undefined) return INVALID;
  if (!isRecord(forward) || !isRecord(reverse) || !isRecord(address)) return INVALID;
  const text = (name: string): string => textField(record, name) ?? '';
  return {
    value: {
      id: text('id'),
      role,
      phase,
      source: text('source'),
      target: text('target'),
      systemId: text('system_id'),
      primary: text('primary'),
      timeline: timelineFrom(record['timeline']) ?? 0,
      forward,
      reverse,
      address,
      ...optionalFields(record),
    },
  };
}

function optionalFields(record: JsonRecord): Partial<ClusterSwitch> {
  const { catch_up: catchUp } = record;
  const timeline = timelineFrom(record['final_timeline']);
  const lsn = lsnField(record, 'final_lsn');
  return {
    catchUp: isRecord(catchUp) ? catchUp : undefined,
    addedSlot: textField(record, 'added_slot'),
    archive: textField(record, 'archive'),
    secondArchive: textField(record, 'second_archive'),
    final: timeline === undefined || lsn === undefined ? undefined : { timeline, lsn },
    reason: textField(record, 'reason'),
  };
}
