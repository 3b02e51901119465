// Interprets one HTTP exchange with the gateway.
import { recordFromJson } from '../core/layout/fields.ts';
import { gatewayErrorFrom, provesNoEffect } from './gateway-error.ts';
import type { Exchange } from './http-line.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';

export type Reply =
  | { readonly kind: 'ok'; readonly body: JsonRecord; readonly sentAtMs: number }
  /** etcd rejected the request without effect. Another member would do the same. */
  | { readonly kind: 'rejected'; readonly why: string }
  /** `sent`: the request may have reached etcd, so a write may have been applied or may still be. */
  | { readonly kind: 'failed'; readonly sent: boolean; readonly why: string };

export function replyFrom(exchange: Exchange): Reply {
  if (exchange.kind !== 'answered') return { kind: 'failed', sent: exchange.kind === 'noAnswer', why: exchange.why };
  const { status, body: text, sentAtMs } = exchange;
  const body = recordFromJson(text);
  if (body === undefined)
    return { kind: 'failed', sent: true, why: `HTTP ${status} without a JSON object: ${text.slice(0, 120)}` };
  const error = gatewayErrorFrom(body);
  if (error !== undefined) {
    if (provesNoEffect(error)) return { kind: 'rejected', why: error.message };
    return { kind: 'failed', sent: true, why: error.message };
  }
  if (status !== 200) return { kind: 'failed', sent: true, why: `HTTP ${status}: ${text.slice(0, 120)}` };
  return { kind: 'ok', body, sentAtMs };
}
