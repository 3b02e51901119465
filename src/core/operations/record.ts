// The record of a long operation, and its keys in etcd. `records/ID` is permanent. `owners/ID` has a lease, and exists while the
// process that runs the operation is alive.
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import type { StoredKey } from '../layout/decode-cluster.ts';
import { countField, isList, recordFromJson, textField } from '../layout/fields.ts';
import { type Keys, nameBelow } from '../layout/keys.ts';
import { oneLine } from '../basics/one-line.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import type { TaskProgress, TaskRecord } from '../model/task.ts';
import type { Hold } from './holds.ts';

/** `member` is where it runs: a member's name, or the host name of kornakctl. */
export interface OperationRecord extends TaskRecord {
  /** As the caller states it. It is not authenticated. */
  readonly requested_by: string;
  /** What it acts on, such as `to pg2`. */
  readonly detail?: string | undefined;
  /** The operation that this one is a step of. */
  readonly parent?: string | undefined;
  /** The unfinished operation that this one continues. */
  readonly resumes?: string | undefined;
  /** Stored, so that a version that does not know this kind still respects it. */
  readonly excludes: readonly string[];
  /** It is waiting for its turn, and excludes nothing yet. */
  readonly is_queued?: true | undefined;
  /** It has passed its point of no return. */
  readonly is_irreversible?: true | undefined;
  readonly cancelled_by?: string | undefined;
  /** How to resume or undo it. While this is set, it excludes others even after it has failed or lost its owner. */
  readonly recovery?: string | undefined;
  /** The alerts that its current phase holds back. */
  readonly hold?: Hold | undefined;
  /** Whatever its kind needs in order to resume. Never a secret. */
  readonly data?: JsonRecord | undefined;
}

export interface StoredOperation {
  readonly record: OperationRecord;
  readonly revision: number;
  readonly hasOwner: boolean;
}

export interface OperationKeys {
  readonly records: string;
  readonly owners: string;
  /** Every admission compares and writes this key, so that two of them cannot overlook each other. */
  readonly admission: string;
}

/** They are below the features' root, which the HA loop of every version ignores. */
export function operationKeys({ features }: Keys): OperationKeys {
  const root = `${features}/operations`;
  return { records: `${root}/records/`, owners: `${root}/owners/`, admission: `${root}/admission` };
}

/** A result can be any value, including one with a WAL position. */
export function operationJson(record: Partial<TaskRecord>): string {
  return JSON.stringify(record, (_, value: unknown) => (typeof value === 'bigint' ? Number(value) : value));
}

const REQUIRED_TEXTS = ['kind', 'member', 'state', 'started_at', 'requested_by'];

/** Newest first. Invalid values are skipped. Later versions keep the fields of version 1, so their records count too. */
export function decodeOperations(stored: readonly StoredKey[], keys: Keys): readonly StoredOperation[] {
  const { records, owners } = operationKeys(keys);
  const owned = new Set(stored.map(({ key }) => nameBelow(owners, key)));
  const found = stored.flatMap(({ key, value, modRevision }) => {
    const id = nameBelow(records, key);
    const record = id === undefined ? undefined : recordFromJson(value);
    if (record === undefined || !isValid(record) || record.id !== id) return [];
    return [{ record, revision: modRevision, hasOwner: owned.has(id) }];
  });
  return found.toSorted((a, b) => (a.record.id < b.record.id ? 1 : -1));
}

function isValid(fields: JsonRecord): fields is JsonRecord & OperationRecord {
  return (
    countField(fields, 'version') !== undefined &&
    isList(fields['excludes']) &&
    REQUIRED_TEXTS.every((name) => textField(fields, name) !== undefined)
  );
}

/** The record as readers see it: a running operation without an owner is interrupted. */
export function currentRecord({ record, hasOwner }: Omit<StoredOperation, 'revision'>): OperationRecord {
  if (record.state !== 'running' || hasOwner) return record;
  const { kind, member, recovery = 'run the command again' } = record;
  return { ...record, state: 'interrupted', problem: OPERATION_ERRORS.ownerLost({ kind, member, recovery }) };
}

export function operationsOf(stored: readonly StoredKey[], keys: Keys): readonly OperationRecord[] {
  return decodeOperations(stored, keys).map(currentRecord);
}

/** It is running, or it has stopped halfway and needs an operator. */
export function isUnfinished({ state, recovery }: OperationRecord): boolean {
  return state === 'running' || recovery !== undefined;
}

export function operationText({ kind, id, member, requested_by: user }: OperationRecord): string {
  return oneLine(`${kind} ${id} (on ${member}, requested by ${user})`);
}

export function progressText({ phase, detail, waiting_for: awaited }: TaskProgress): string {
  if (awaited !== undefined) return `${phase}: waiting for ${awaited}`;
  return detail === undefined ? phase : `${phase}: ${detail}`;
}

/** Such as `copying files, 40 %`. Empty if the operation reports no progress. */
export function phaseText({ progress }: OperationRecord): string {
  if (typeof progress?.phase !== 'string') return '';
  const percent = typeof progress.fraction === 'number' ? `, ${Math.round(progress.fraction * 100)} %` : '';
  return oneLine(progressText(progress)) + percent;
}
