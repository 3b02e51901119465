// The formats of `kornak/slots`, and of the slot report in a member's key.
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import type { WalPosition } from '../model/lsn.ts';
import type { SlotReport } from '../model/logical-slot.ts';
import { DROP_CAUSES, GAP_CAUSES, type RecordedSlot, type SlotGap, type SlotRecord } from '../model/slot-record.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import {
  countField,
  fieldOf,
  isList,
  lsnField,
  recordField,
  recordFromJson,
  recordsField,
  textField,
  timelineFrom,
} from './fields.ts';
import { isSlotName } from '../basics/slot-name.ts';

export function encodeSlotRecord({ leader, timeline, slots, gaps, dropped }: SlotRecord): string {
  return compactJson({
    version: 1,
    leader,
    timeline,
    slots: slots.map(({ name, database, plugin, waitsFor, stalledAt, idleAt, dropping }) => ({
      name,
      database,
      plugin,
      waits_for: waitsFor,
      stalled_at: stalledAt,
      idle_at: idleAt,
      dropping,
    })),
    gaps: gaps.map(({ name, cause, at, isAccepted, awaits, lostBytes }) => ({
      name,
      cause,
      at,
      accepted: isAccepted,
      awaits,
      lost_bytes: lostBytes,
    })),
    dropped,
  });
}

/** Later versions keep the fields of version 1. */
export function decodeSlotRecord(text: string): Decoded<SlotRecord | undefined> {
  const record = recordFromJson(text) ?? {};
  const leader = textField(record, 'leader');
  const timeline = timelineFrom(fieldOf(record, 'timeline'));
  if (leader === undefined || timeline === undefined) return { value: undefined, why: 'not a record of logical slots' };
  const slots = recordsField(record, 'slots').flatMap((slot) => slotFrom(slot) ?? []);
  const gaps = recordsField(record, 'gaps').flatMap((gap) => gapFrom(gap) ?? []);
  return { value: { leader, timeline, slots, gaps, dropped: namesIn(record, 'dropped') ?? [] } };
}

export function slotReportIn(capabilities: JsonRecord): { readonly slots?: SlotReport } {
  const report = fieldOf(capabilities, 'slots');
  if (!isRecord(report)) return {};
  const lists: readonly (keyof SlotReport)[] = ['carried', 'uncarried', 'ready', 'unproven', 'loading'];
  return { slots: Object.fromEntries(lists.map((list) => [list, namesIn(report, list)])) };
}

export function crashEndIn(capabilities: JsonRecord): { readonly crashEnd?: WalPosition } {
  const end = recordField(capabilities, 'crash_end');
  const timeline = timelineFrom(fieldOf(end, 'timeline'));
  const lsn = lsnField(end, 'lsn');
  return timeline === undefined || lsn === undefined ? {} : { crashEnd: { timeline, lsn } };
}

function slotFrom(record: JsonRecord): RecordedSlot | undefined {
  const [name, database, plugin] = ['name', 'database', 'plugin'].map((field) => textField(record, field));
  if (!isSlotName(name) || database === undefined || plugin === undefined) return undefined;
  return {
    name,
    database,
    plugin,
    waitsFor: namesIn(record, 'waits_for'),
    // Kornak 0.5 wrote only `idle_at`, which implies a stall.
    stalledAt: lsnField(record, 'stalled_at') ?? lsnField(record, 'idle_at'),
    idleAt: lsnField(record, 'idle_at'),
    dropping: DROP_CAUSES.find((cause) => cause === record['dropping']),
  };
}

/** A gap with an unknown cause still counts. */
function gapFrom(record: JsonRecord): SlotGap | undefined {
  const name = textField(record, 'name');
  if (!isSlotName(name)) return undefined;
  const cause = GAP_CAUSES.find((each) => each === record['cause']) ?? 'missing';
  const awaits = recordField(record, 'awaits');
  const member = textField(awaits, 'member');
  const timeline = timelineFrom(fieldOf(awaits, 'timeline'));
  return {
    name,
    cause,
    at: textField(record, 'at') ?? '',
    isAccepted: record['accepted'] === true,
    awaits: member === undefined || timeline === undefined ? undefined : { member, timeline },
    lostBytes: countField(record, 'lost_bytes'),
  };
}

function namesIn(record: JsonRecord, field: string): readonly string[] | undefined {
  const names = fieldOf(record, field);
  return isList(names) ? names.filter(isSlotName) : undefined;
}
