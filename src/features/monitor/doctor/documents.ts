// Decodes `GET /kornak/explain`. It comes from different programs and versions, so any field may be missing.
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { isList, recordField, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import type { Explanation } from '../../health/snapshot.ts';

/** Undefined for Patroni, which answers an unknown path with its status. */
export function explanationFrom(document: JsonRecord): Explanation | undefined {
  const why = textField(document, 'why');
  if (why === undefined || textField(document, 'rule') === undefined) return undefined;
  const healing = recordField(document, 'healing');
  const method = textField(healing, 'rung');
  const cause = textField(healing, 'why') ?? why;
  // Only the cycle that finds a replication problem has its code and hint. After that they are in the event.
  const events = storedEventsOf([isList(document['events']) ? document['events'] : []]);
  const event = events.findLast(({ kind }) => kind === 'member.healing');
  const isCurrent = method !== undefined && event?.hint !== undefined && cause.endsWith(event.hint);
  const { code, hint } = isCurrent ? event : { code: textField(document, 'code'), hint: textField(document, 'hint') };
  return {
    why,
    code,
    hint,
    repair: method === undefined ? undefined : { method, why: withoutHint(cause, hint) },
  };
}

function withoutHint(text: string, hint: string | undefined): string {
  const suffix = `; ${hint}`;
  return text.endsWith(suffix) ? text.slice(0, -suffix.length) : text;
}
