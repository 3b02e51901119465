import type { ApiReply } from '../../api/client.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { isRecord } from '../../core/model/json-record.ts';

/**
 * The objects in a 200 response that is a JSON array. Undefined for any other response, such as Patroni's for an
 * unknown path.
 */
export function listedAnswer(reply: ApiReply): readonly JsonRecord[] | undefined {
  if (reply.kind !== 'answered' || reply.status !== 200) return undefined;
  try {
    const list: unknown = JSON.parse(reply.body);
    return Array.isArray(list) ? list.filter(isRecord) : undefined;
  } catch {
    return undefined;
  }
}
