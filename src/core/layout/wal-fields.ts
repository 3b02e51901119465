// The fields about WAL integrity in several keys.
import type { WalPosition } from '../model/lsn.ts';
import type { WalEvidence } from '../model/cluster.ts';
import { WAL_STATES, type WalReport } from '../model/wal-report.ts';
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import { countField, fieldOf, lsnField, textField } from './fields.ts';

export function positionFields(position: WalPosition | undefined): JsonRecord | undefined {
  return position && { timeline: position.timeline, lsn: position.lsn };
}

export function positionField(record: JsonRecord, name: string): WalPosition | undefined {
  const value = fieldOf(record, name);
  if (!isRecord(value)) return undefined;
  const timeline = countField(value, 'timeline');
  const lsn = lsnField(value, 'lsn');
  return timeline === undefined || lsn === undefined ? undefined : { timeline, lsn };
}

export function walReportFields(report: WalReport | undefined): JsonRecord | undefined {
  return report && { state: report.state, end: positionFields(report.end) };
}

export function walReportIn(record: JsonRecord): { readonly wal?: WalReport } {
  const value = fieldOf(record, 'wal');
  if (!isRecord(value)) return {};
  const state = WAL_STATES.find((each) => each === textField(value, 'state'));
  return state === undefined ? {} : { wal: { state, end: positionField(value, 'end') } };
}

export function walUncheckedIn(record: JsonRecord): { readonly walUnchecked?: true } {
  return fieldOf(record, 'wal_unchecked') === true ? { walUnchecked: true } : {};
}

export function walEvidenceFields(evidence: WalEvidence | undefined): JsonRecord | undefined {
  if (evidence === undefined) return undefined;
  const { confirmed, expected, missed } = evidence;
  return { confirmed: positionFields(confirmed), expected: positionFields(expected), missed: positionFields(missed) };
}

export function walEvidenceIn(record: JsonRecord | undefined): { readonly wal?: WalEvidence } {
  const value = record && fieldOf(record, 'wal');
  if (!isRecord(value)) return {};
  const [confirmed, expected, missed] = ['confirmed', 'expected', 'missed'].map((name) => positionField(value, name));
  return { wal: { confirmed, expected, missed } };
}
