import type { StoredEvent } from '../../core/explain/failover-chain.ts';
import { textField } from '../../core/layout/fields.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';

/** Sorted by time, without duplicates. Invalid entries are skipped, because etcd can hold anything. */
export function storedEventsOf(lists: readonly (readonly unknown[])[]): readonly StoredEvent[] {
  const unique = new Map<string, StoredEvent>();
  for (const value of lists.flat()) {
    const event = eventFrom(value);
    if (event !== undefined) unique.set(`${event.member} ${event.kind} ${event.wallAt} ${event.text}`, event);
  }
  return [...unique.values()].toSorted((a, b) => a.wallMs - b.wallMs);
}

function eventFrom(value: unknown): StoredEvent | undefined {
  if (!isRecord(value)) return undefined;
  const kind = textField(value, 'kind');
  const member = textField(value, 'member');
  const wallAt = textField(value, 'wallAt');
  const wallMs = Date.parse(wallAt ?? '');
  if (kind === undefined || member === undefined || wallAt === undefined || Number.isNaN(wallMs)) return undefined;
  const evidence = value['evidence'];
  const text = textField(value, 'text') ?? kind;
  return {
    kind,
    member,
    wallAt,
    wallMs,
    rule: textField(value, 'rule') ?? '?',
    text,
    evidence: isRecord(evidence) ? evidence : {},
    code: textField(value, 'code'),
    hint: textField(value, 'hint'),
    ...(isRecord(value['request']) ? requestFrom(value['request']) : requestIn(kind, text)),
  };
}

function requestFrom(value: JsonRecord): Pick<StoredEvent, 'request'> {
  const id = textField(value, 'id');
  const route = textField(value, 'route');
  return id === undefined || route === undefined ? {} : { request: { id, route } };
}

/** Kornak 0.2 and older stored a request only as text, which the text of its response repeats before the status. */
function requestIn(kind: string, text: string): Pick<StoredEvent, 'request'> {
  const route = kind.startsWith('request.') ? /^[A-Z]+ \/[^\s:]*/.exec(text)?.[0] : undefined;
  return route === undefined ? {} : { request: { id: text.replace(/: \d{3}\b.*/s, ''), route } };
}
