// The gateway has three error formats: {error: text, code} for a call, {error: {grpc_code, message}} in a stream, and {code,
// message} since etcd 3.6.
import type { JsonRecord } from '../core/basics/json-record.ts';
import { isRecord } from '../core/basics/json-record.ts';

export interface GatewayError {
  /** The gRPC status code, if there is one. */
  readonly code: number | undefined;
  readonly message: string;
}

export function gatewayErrorFrom(body: JsonRecord): GatewayError | undefined {
  const { error } = body;
  if (isRecord(error))
    return { code: codeFrom(error['grpc_code'] ?? error['code']), message: messageFrom(error['message']) };
  if (typeof error === 'string' && error !== '') return { code: codeFrom(body['code']), message: error };
  if (typeof body['code'] === 'number' && typeof body['message'] === 'string' && !('header' in body)) {
    return { code: codeFrom(body['code']), message: body['message'] };
  }
  return undefined;
}

/**
 * Invalid argument, not found, already exists, permission denied, resource exhausted, failed precondition, out of range,
 * unimplemented, unauthenticated: with these codes the request had no effect and never will (with one exception, see
 * `isQuotaExceeded`). After any other (unavailable, deadline exceeded, unknown …), a write may have been applied or may still be.
 */
const codesWithoutEffect: ReadonlySet<number> = new Set([3, 5, 6, 7, 8, 9, 11, 12, 16]);

export function provesNoEffect(error: GatewayError): boolean {
  return error.code !== undefined && codesWithoutEffect.has(error.code);
}

/** A new token may help: the old one expired, or authentication was changed or enabled. */
export function wantsNewToken(message: string): boolean {
  return /invalid auth token|user name is empty|revision of auth store is old/.test(message);
}

/** Another etcd member may succeed: this one is a learner, or is behind in applying changes. */
export function concernsOneMember(message: string): boolean {
  return /not supported for learner|too many requests/.test(message);
}

/** The member is running, and will answer once it follows a new raft leader. */
export function isElection(message: string): boolean {
  return /no leader|leader changed/.test(message);
}

/**
 * etcd checks its quota before and again while it applies a write. A write that fails only the second check is still applied, and
 * gets the same error as one that was refused.
 */
export function isQuotaExceeded(message: string): boolean {
  return message.includes('database space exceeded');
}

export function isAuthOff(message: string): boolean {
  return message.includes('authentication is not enabled');
}

export function isLeaseNotFound(message: string): boolean {
  return message.includes('lease not found');
}

function codeFrom(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

function messageFrom(value: unknown): string {
  return typeof value === 'string' && value !== '' ? value : 'error without a message';
}
