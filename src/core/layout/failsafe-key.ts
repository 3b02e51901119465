import type { FailsafeMembers } from '../model/cluster.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { recordFromJson } from './fields.ts';

export function decodeFailsafe(text: string): Decoded<FailsafeMembers | undefined> {
  const record = recordFromJson(text);
  if (record === undefined) return { value: undefined, why: 'not a JSON object' };
  const members: [string, string][] = [];
  for (const [name, url] of Object.entries(record)) {
    // Reject the entire map: omitting one member would let the others lead without it, and keeping an invalid URL would let none.
    if (typeof url !== 'string' || !/^https?:\/\//.test(url))
      return { value: undefined, why: `${name} has no valid API URL` };
    members.push([name, url]);
  }
  return { value: Object.fromEntries(members) };
}

export function encodeFailsafe(members: FailsafeMembers): string {
  return compactJson(members);
}
