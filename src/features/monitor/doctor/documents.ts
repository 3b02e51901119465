// Decodes the responses of members. They come from different programs and versions, so any field may be missing.
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { isList, textField } from '../../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../../core/model/json-record.ts';
import { recordIn } from '../find-members.ts';
import type { Explanation, StatusDocument } from './evidence.ts';

/** Undefined if it is not a status document. */
export function statusFrom(document: JsonRecord): StatusDocument | undefined {
  const state = textField(document, 'state');
  if (state === undefined) return undefined;
  const xlog = recordIn(document, 'xlog');
  const senders = isList(document['replication']) ? document['replication'].filter(isRecord) : [];
  return {
    state,
    role: (textField(document, 'role') ?? 'unknown').replace(/^master$/, 'primary'),
    agentVersion: textField(recordIn(document, 'patroni'), 'version'),
    serverVersion: numberOf(document['server_version']),
    timeline: numberOf(document['timeline']),
    lsn: numberOf(xlog['location'] ?? xlog['replayed_location']),
    receivedLsn: numberOf(xlog['received_location']),
    isReplayPaused: xlog['paused'] === true,
    replicationState: textField(document, 'replication_state'),
    senders: senders.map((sender) => ({
      name: textField(sender, 'application_name') ?? '',
      state: textField(sender, 'state') ?? '',
      syncState: textField(sender, 'sync_state') ?? '',
    })),
    pendingRestart:
      document['pending_restart'] === true ? changesIn(recordIn(document, 'pending_restart_reason')) : undefined,
    isPaused: document['pause'] === true,
    tags: recordIn(document, 'tags'),
  };
}

function changesIn(reasons: JsonRecord): readonly string[] {
  return Object.keys(reasons).map((name) => {
    const { old_value: before, new_value: after } = recordIn(reasons, name);
    return `${name}: ${JSON.stringify(before)} -> ${JSON.stringify(after)}`;
  });
}

/** Undefined for Patroni, which answers an unknown path with its status. */
export function explanationFrom(document: JsonRecord): Explanation | undefined {
  const why = textField(document, 'why');
  if (why === undefined || textField(document, 'rule') === undefined) return undefined;
  const healing = recordIn(document, 'healing');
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
    etcdError: textField(document, 'store'),
  };
}

function withoutHint(text: string, hint: string | undefined): string {
  const suffix = `; ${hint}`;
  return text.endsWith(suffix) ? text.slice(0, -suffix.length) : text;
}

function numberOf(value: unknown): number | undefined {
  return typeof value === 'number' || typeof value === 'bigint' ? Number(value) : undefined;
}
