import type { FailoverRequest } from '../model/cluster.ts';
import { compactJson, parseJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { fieldOf, textField } from './fields.ts';
import { isRecord } from '../basics/json-record.ts';

/** Old tools write `leader:candidate`, either of which may be empty. */
const LEGACY = /^\s*([^\s:"{}[\]]*)\s*:\s*([^\s:"{}[\]]*)\s*$/;

/** `{}` is a withdrawn request, and decodes as undefined. */
export function decodeFailover(text: string): Decoded<FailoverRequest | undefined> {
  const parsed = parseJson(text);
  if (parsed === undefined) return decodeLegacy(text);
  if (!isRecord(parsed.value)) return { value: undefined, why: 'not a JSON object' };
  const record = parsed.value;
  const { value } = request(
    textField(record, 'leader'),
    textField(record, 'member'),
    textField(record, 'scheduled_at'),
    textField(record, 'site'),
  );
  return { value: value && fieldOf(record, 'allow_async') === true ? { ...value, allowsAsync: true } : value };
}

/** undefined withdraws the request: the key is never deleted. */
export function encodeFailover(wanted: FailoverRequest | undefined): string {
  return compactJson({
    leader: wanted?.leader,
    member: wanted?.candidate,
    scheduled_at: wanted?.scheduledAt,
    site: wanted?.site,
    allow_async: wanted?.allowsAsync,
  });
}

function decodeLegacy(text: string): Decoded<FailoverRequest | undefined> {
  const match = LEGACY.exec(text);
  if (match === null) return { value: undefined, why: 'neither JSON nor leader:candidate' };
  const [, leader = '', candidate = ''] = match;
  return request(leader === '' ? undefined : leader, candidate === '' ? undefined : candidate, undefined);
}

function request(
  leader: string | undefined,
  candidate: string | undefined,
  scheduledAt: string | undefined,
  site?: string,
): Decoded<FailoverRequest | undefined> {
  if (leader === undefined && candidate === undefined) return { value: undefined };
  return {
    value: {
      ...(leader === undefined ? {} : { leader }),
      ...(candidate === undefined ? {} : { candidate }),
      ...(scheduledAt === undefined ? {} : { scheduledAt }),
      ...(site === undefined ? {} : { site }),
    },
  };
}
