import { countFrom, fieldOf, lsnField, recordFromJson, textField } from '../../core/layout/fields.ts';
import { isRecord } from '../../core/model/json-record.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import type { Tags } from '../../core/model/cluster.ts';
import type { PeerStatus } from '../../core/model/observation.ts';

/** Parses Patroni's status document. Undefined if it has no WAL position, which counts as no answer. */
export function peerStatusFrom(text: string): PeerStatus | undefined {
  const document = recordFromJson(text);
  if (document === undefined) return undefined;
  // The field kept the name `xlog` from before PostgreSQL 10. A few Patroni versions wrote `wal`.
  const xlog = fieldOf(document, 'xlog') ?? fieldOf(document, 'wal');
  if (!isRecord(xlog)) return undefined;
  const role = textField(document, 'role') ?? 'uninitialized';
  return {
    role: role === 'master' ? 'primary' : role,
    state: textField(document, 'state') ?? 'unknown',
    location: lsnField(xlog, 'location'),
    receivedLsn: lsnField(xlog, 'received_location'),
    replayedLsn: lsnField(xlog, 'replayed_location'),
    timeline: countFrom(fieldOf(document, 'timeline')),
    tags: tagsFrom(document),
    watchdogFailed: fieldOf(document, 'watchdog_failed') === true,
  };
}

export function tagsFrom(document: JsonRecord): Tags {
  const tags = fieldOf(document, 'tags');
  // Any result of JSON.parse is a valid tag value.
  return isRecord(tags) ? (tags as Tags) : {};
}
