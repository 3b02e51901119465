import type { AloneReason } from '../model/alone.ts';
import type { AlonePermission, LeaderKey } from '../model/cluster.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { recordFromJson, textField } from './fields.ts';
import type { Keys } from './keys.ts';

/** Later versions keep the fields of version 1. An unreadable value permits nothing. */
export function decodeAlone(text: string): Decoded<AlonePermission | undefined> {
  const record = recordFromJson(text) ?? {};
  const member = textField(record, 'member');
  if (member === undefined) return { value: undefined, why: 'names no member' };
  return { value: { member, reason: textField(record, 'reason') ?? 'unknown' } };
}

/**
 * The write that lets `member` acknowledge commits alone until it has a synchronous standby. That member must be the leader, or
 * the same transaction must name it in the term record and leave no other leader in /sync.
 */
export function permitAlone(
  keys: Keys,
  member: string,
  reason: AloneReason,
): { readonly kind: 'put'; readonly key: string; readonly value: string } {
  return { kind: 'put', key: keys.alone, value: compactJson({ version: 1, member, reason }) };
}

/** The transaction of `kornakctl continue-alone`. It fails if the leader has changed, or has found a standby in the meantime. */
export function operatorPermission(
  keys: Keys,
  leader: Pick<LeaderKey, 'name' | 'term'>,
  syncRevision: number,
): {
  readonly compares: readonly { readonly target: 'mod'; readonly key: string; readonly revision: number }[];
  readonly success: readonly ReturnType<typeof permitAlone>[];
} {
  return {
    compares: [
      { target: 'mod', key: keys.leader, revision: leader.term },
      { target: 'mod', key: keys.sync, revision: syncRevision },
    ],
    success: [permitAlone(keys, leader.name, 'operator')],
  };
}
