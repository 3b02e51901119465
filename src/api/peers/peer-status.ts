import { countFrom, fieldOf, lsnField, recordField, recordFromJson, textField } from '../../core/layout/fields.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Tags } from '../../core/model/cluster.ts';
import type { PeerAnswer, PeerStatus } from '../../core/model/observation.ts';
import { seen } from '../../core/model/seen.ts';

/** Parses Patroni's status document. Undefined if it has no WAL position. */
export function peerStatusFrom(text: string): PeerStatus | undefined {
  const document = recordFromJson(text);
  return document && positionsIn(document) && peerFields(document);
}

/** Undefined if it is not a status document. Without a WAL position, the status counts as unknown. */
export function peerAnswerFrom(text: string, askedMs: number): PeerAnswer | undefined {
  const document = recordFromJson(text) ?? {};
  const progress = workIn(document).isAdvancing ? { isAdvancing: true } : {};
  if (positionsIn(document) !== undefined) return { ...seen(peerFields(document), askedMs), ...progress };
  if (textField(document, 'state') === undefined) return undefined;
  return { kind: 'unknown', why: 'its PostgreSQL reports no WAL position', hasAgentAnswered: true, ...progress };
}

export interface ReportedWork {
  readonly text: string | undefined;
  readonly isAdvancing: boolean;
}

/** Patroni reports none. */
export function workIn(document: JsonRecord): ReportedWork {
  const work = recordField(recordField(document, 'kornak'), 'work');
  return { text: textField(work, 'text'), isAdvancing: fieldOf(work, 'advancing') === true };
}

/** The field kept the name `xlog` from before PostgreSQL 10. A few Patroni versions wrote `wal`. */
function positionsIn(document: JsonRecord): JsonRecord | undefined {
  const xlog = fieldOf(document, 'xlog') ?? fieldOf(document, 'wal');
  return isRecord(xlog) ? xlog : undefined;
}

/** The part of a status document that the HA loop uses. */
export function peerFields(document: JsonRecord): PeerStatus {
  const xlog = positionsIn(document) ?? {};
  const role = textField(document, 'role') ?? 'uninitialized';
  return {
    role: role === 'master' ? 'primary' : role,
    state: textField(document, 'state') ?? 'unknown',
    location: lsnField(xlog, 'location'),
    receivedLsn: lsnField(xlog, 'received_location'),
    replayedLsn: lsnField(xlog, 'replayed_location'),
    timeline: countFrom(fieldOf(document, 'timeline')),
    replicationState: textField(document, 'replication_state'),
    tags: tagsFrom(document),
    watchdogFailed: fieldOf(document, 'watchdog_failed') === true,
  };
}

export function tagsFrom(document: JsonRecord): Tags {
  const tags = fieldOf(document, 'tags');
  // Any result of JSON.parse is a valid tag value.
  return isRecord(tags) ? (tags as Tags) : {};
}
