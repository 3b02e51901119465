// Parses and validates the body of a switchover or failover request.
import type { FailoverRequest } from '../../core/model/cluster.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, errorText, page } from '../http/answer.ts';
import type { JsonObject } from '../http/request-body.ts';
import { type Now, timeRefusal } from '../operations/scheduled-time.ts';

export type Action = 'switchover' | 'failover';

export interface Wanted {
  /** The name of the operation in responses. */
  readonly action: Action;
  readonly leader: string | undefined;
  readonly candidate: string | undefined;
  readonly site?: string | undefined;
  readonly allowsAsync?: boolean;
  readonly scheduledAt: string | undefined;
}

const FIELDS = ['leader', 'candidate', 'member', 'site', 'scheduled_at'] as const;

/** The checks that need only the request, in Patroni's order. */
export function wantedFrom(path: Action, body: JsonObject, now: Now): Wanted | Answer {
  if (FIELDS.some((name) => !isTextOrNull(fieldOf(body, name))))
    return page(
      400,
      API_ERRORS.invalidField({ field: 'leader, candidate, site and scheduled_at', expected: 'strings' }),
    );
  const allowsAsync = fieldOf(body, 'allow_async') ?? false;
  if (typeof allowsAsync !== 'boolean')
    return page(400, API_ERRORS.invalidField({ field: 'allow_async', expected: 'a boolean' }));
  const candidate = textOf(body, 'candidate') ?? textOf(body, 'member');
  const wanted = {
    allowsAsync,
    leader: textOf(body, 'leader'),
    candidate,
    site: candidate === undefined ? textOf(body, 'site') : undefined,
    scheduledAt: textOf(body, 'scheduled_at'),
  };
  const refusal = firstRefusal(path, wanted, now);
  return refusal ?? { ...wanted, action: wanted.leader === undefined ? path : 'switchover' };
}

function fieldOf(body: JsonObject, name: string): unknown {
  return Object.hasOwn(body, name) ? body[name] : undefined;
}

function isTextOrNull(value: unknown): boolean {
  return value === undefined || value === null || typeof value === 'string';
}

/** Clients send null or '' for unused fields. */
function textOf(body: JsonObject, name: string): string | undefined {
  const value = fieldOf(body, name);
  return typeof value === 'string' && value !== '' ? value : undefined;
}

export function failoverRequest({ leader, candidate, site, allowsAsync, scheduledAt }: Wanted): FailoverRequest {
  return {
    ...(leader === undefined ? {} : { leader }),
    ...(candidate === undefined ? {} : { candidate }),
    ...(site === undefined ? {} : { site }),
    ...(allowsAsync === true && { allowsAsync }),
    ...(scheduledAt === undefined ? {} : { scheduledAt }),
  };
}

function firstRefusal(
  path: Action,
  { leader, candidate, scheduledAt }: Omit<Wanted, 'action'>,
  now: Now,
): Answer | undefined {
  if (path === 'failover' && candidate === undefined) return errorText(400, API_ERRORS.failoverNeedsCandidate());
  if (path === 'switchover' && leader === undefined) return errorText(400, API_ERRORS.switchoverNeedsLeader());
  const refusal = scheduledAt === undefined ? undefined : scheduleRefusal(path, scheduledAt, now);
  if (refusal !== undefined) return refusal;
  if (now.isPaused && candidate === undefined) return errorText(400, API_ERRORS.pausedNeedsCandidate());
  return leader !== undefined && leader === candidate ? errorText(400, API_ERRORS.candidateIsLeader()) : undefined;
}

function scheduleRefusal(path: Action, scheduledAt: string, { isPaused, wallMs }: Now): Answer | undefined {
  if (path === 'failover') return errorText(400, API_ERRORS.failoverScheduled());
  if (isPaused) return errorText(400, API_ERRORS.scheduledInPause({ action: 'switchover' }));
  return timeRefusal('switchover', scheduledAt, wallMs);
}
