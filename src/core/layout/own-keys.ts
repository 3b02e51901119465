// Values of Kornak's own keys, which Patroni ignores.
import type { LastPosition, Vote, TermRecord, UnguardedMark } from '../model/cluster.ts';
import type { WalPosition } from '../model/lsn.ts';
import type { Readiness } from '../model/readiness.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { countField, fieldOf, lsnField, recordFromJson, textField, timelineFrom } from './fields.ts';
import type { JsonRecord } from '../basics/json-record.ts';
import { positionField, positionFields, walEvidenceFields, walEvidenceIn } from './wal-fields.ts';

export function decodeTerm(text: string): Decoded<TermRecord | undefined> {
  const record = recordFromJson(text);
  const name = record && textField(record, 'name');
  const timeline = record && timelineFrom(fieldOf(record, 'timeline'));
  if (name === undefined || timeline === undefined) return { value: undefined, why: 'not a valid term record' };
  const from = positionIn(record);
  const priority = record && numberIn(record, 'priority');
  const lease = record && {
    grantedTtlMs: countField(record, 'upgrade_ttl_ms'),
    requestedTtlMs: countField(record, 'requested_ttl_ms'),
  };
  return {
    value: {
      name,
      timeline,
      ...lease,
      ...walEvidenceIn(record),
      ...(from && { from }),
      ...(priority === undefined ? {} : { priority }),
    },
  };
}

export function encodeTerm({ name, timeline, from, priority, grantedTtlMs, requestedTtlMs, wal }: TermRecord): string {
  return compactJson({
    name,
    timeline,
    from_timeline: from?.timeline,
    from_lsn: from?.lsn,
    priority,
    upgrade_ttl_ms: grantedTtlMs,
    requested_ttl_ms: requestedTtlMs,
    wal: walEvidenceFields(wal),
  });
}

function positionIn(record: JsonRecord | undefined): WalPosition | undefined {
  const timeline = record && countField(record, 'from_timeline');
  const lsn = record && lsnField(record, 'from_lsn');
  return timeline === undefined || lsn === undefined ? undefined : { timeline, lsn };
}

function numberIn(record: JsonRecord, name: string): number | undefined {
  const value = fieldOf(record, name);
  return typeof value === 'number' && Number.isSafeInteger(value) ? value : undefined;
}

export function decodeLast(text: string): Decoded<LastPosition | undefined> {
  const record = recordFromJson(text);
  const name = record && textField(record, 'name');
  const term = record && countField(record, 'reign');
  const timeline = record && timelineFrom(fieldOf(record, 'timeline'));
  const lsn = record && lsnField(record, 'lsn');
  if (record === undefined || name === undefined || term === undefined || timeline === undefined || lsn === undefined)
    return { value: undefined, why: 'not a valid WAL position record' };
  return {
    value: {
      name,
      term,
      timeline,
      lsn,
      final: fieldOf(record, 'final') === true,
      checkpoint: lsnField(record, 'checkpoint'),
      confirmed: positionField(record, 'confirmed'),
    },
  };
}

export function encodeLast({ name, term, timeline, lsn, final, checkpoint, confirmed }: LastPosition): string {
  return compactJson({ name, reign: term, timeline, lsn, final, checkpoint, confirmed: positionFields(confirmed) });
}

/** `revision` and `name` come from the key. */
export function decodeVote(text: string): Decoded<Pick<Vote, 'term' | 'position' | 'readiness'> | undefined> {
  const record = recordFromJson(text);
  const term = record && countField(record, 'reign');
  const timeline = record && timelineFrom(fieldOf(record, 'timeline'));
  const lsn = record && lsnField(record, 'lsn');
  if (term === undefined || timeline === undefined || lsn === undefined)
    return { value: undefined, why: 'not a valid vote' };
  return { value: { term, position: { timeline, lsn }, ...(record && readinessIn(record)) } };
}

function readinessIn(record: JsonRecord): Pick<Vote, 'readiness'> {
  const backlogBytes = countField(record, 'replay_backlog');
  const isStalled = fieldOf(record, 'replay_stalled') === true;
  return backlogBytes === undefined ? {} : { readiness: { backlogBytes, isStalled } };
}

export function encodeVote(term: number, { timeline, lsn }: WalPosition, readiness?: Readiness): string {
  return compactJson({
    reign: term,
    timeline,
    lsn,
    replay_backlog: readiness?.backlogBytes,
    replay_stalled: readiness?.isStalled,
  });
}

/** An invalid maintenance marker still counts, because its writer meant to keep others from acquiring the leader lock. */
export function decodeUnguarded(text: string): Decoded<Pick<UnguardedMark, 'term' | 'connUrl'>> {
  const record = recordFromJson(text);
  const term = record && countField(record, 'reign');
  const connUrl = record && textField(record, 'conn_url');
  return term === undefined
    ? { value: { term: 0 }, why: 'not a valid maintenance marker' }
    : { value: { term, ...(connUrl === undefined ? {} : { connUrl }) } };
}

export function encodeUnguarded(mark: Pick<UnguardedMark, 'term' | 'connUrl'> & { readonly systemId: string }): string {
  return compactJson({ reign: mark.term, system_id: mark.systemId, conn_url: mark.connUrl });
}
