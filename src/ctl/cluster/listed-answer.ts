import type { ApiReply } from '../../api/client.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { isRecord } from '../../core/model/json-record.ts';

/** The objects of a good answer that is a list; undefined for any other, such as Patroni's to a path that it does not have. */
export function listedAnswer(reply: ApiReply): readonly JsonRecord[] | undefined {
  if (reply.kind !== 'answered' || reply.status !== 200) return undefined;
  try {
    const list: unknown = JSON.parse(reply.body);
    return Array.isArray(list) ? list.filter(isRecord) : undefined;
  } catch {
    return undefined;
  }
}
