import type { Context } from '../context/context.ts';
import type { EventDraft } from '../context/ruling.ts';

/** Reports when the leader enters and leaves failsafe mode. The lease keeper makes that change between two decisions. */
export function failsafeEvents({ me, held, mem, nowMs }: Context): readonly EventDraft[] {
  const before = mem.failsafeReportedMs;
  const now = held?.failsafeSinceMs;
  if (before === undefined && now !== undefined)
    return [{ kind: 'failsafe.began', text: `${me} entered failsafe mode, because it cannot renew its lease in etcd` }];
  if (before === undefined || now !== undefined) return [];
  const outcome = held === undefined ? 'is no longer the leader' : 'is still the leader';
  return [
    { kind: 'failsafe.ended', text: `${me} left failsafe mode and ${outcome}`, evidence: { tookMs: nowMs - before } },
  ];
}
