// The bodies of POST and DELETE /failsafe: Patroni's fields, and ours below `kornak`.
import { isRecord } from '../../core/model/json-record.ts';
import { lsn, type Lsn } from '../../core/model/lsn.ts';
import type { ForgetRequest, OwnGrantRequest, GrantRequest } from '../../ports/peers.ts';
import type { JsonObject } from '../http/request-body.ts';

/** Names and addresses are far shorter; who asks is kept on disk. */
const TEXT_MAX = 1024;

export function grantBody({ name, connUrl, apiUrl, slots, own }: GrantRequest): JsonObject {
  return {
    name,
    conn_url: connUrl,
    api_url: apiUrl,
    slots,
    kornak: own && {
      scope: own.scope,
      to: own.to,
      promise_ms: own.grantMs,
      reign: own.term,
      number: own.number,
    },
  };
}

export function forgetBody({ name, scope, to, term, upTo }: ForgetRequest): JsonObject {
  return { name, kornak: { scope, to, reign: term, number: upTo } };
}

/** Or what is wrong with it. */
export function grantFrom(body: JsonObject): GrantRequest | string {
  const name = textAt(body, 'name');
  if (name === undefined) return 'name must be the name of the member that asks';
  const own = body['kornak'] === undefined ? undefined : ownFrom(body['kornak']);
  if (typeof own === 'string') return own;
  return {
    name,
    connUrl: textAt(body, 'conn_url'),
    apiUrl: textAt(body, 'api_url'),
    slots: slotsFrom(body['slots']),
    own,
  };
}

/** Or what is wrong with it. */
export function forgetFrom(body: JsonObject): ForgetRequest | string {
  const name = textAt(body, 'name');
  if (name === undefined) return 'name must be the name of the member that asked';
  const order = orderFrom(body['kornak']);
  if (typeof order === 'string') return order;
  const { scope, to, term, number } = order;
  return { name, scope, to, term, upTo: number };
}

function ownFrom(value: unknown): OwnGrantRequest | string {
  const order = orderFrom(value);
  if (typeof order === 'string') return order;
  const grantMs = isRecord(value) ? countAt(value, 'promise_ms') : undefined;
  return grantMs === undefined ? 'kornak.promise_ms must be a number of milliseconds' : { ...order, grantMs };
}

function orderFrom(value: unknown): Omit<OwnGrantRequest, 'grantMs'> | string {
  if (!isRecord(value)) return 'kornak must be an object';
  const scope = textAt(value, 'scope');
  const to = textAt(value, 'to');
  const term = countAt(value, 'reign');
  const number = countAt(value, 'number');
  if (scope === undefined || to === undefined) return 'kornak.scope and kornak.to must say who is asked';
  if (term === undefined || number === undefined) return 'kornak.reign and kornak.number must be numbers';
  return { scope, to, term, number };
}

/** Positions are numbers or their text; what is neither is left out. */
function slotsFrom(value: unknown): Readonly<Record<string, Lsn>> {
  if (!isRecord(value)) return {};
  const slots = Object.entries(value).flatMap(([name, position]) => {
    const isPosition = typeof position === 'number' || typeof position === 'string';
    return isPosition && /^\d{1,19}$/.test(String(position)) ? [[name, lsn(BigInt(position))] as const] : [];
  });
  return Object.fromEntries(slots);
}

function textAt(record: JsonObject, key: string): string | undefined {
  const value = record[key];
  return typeof value === 'string' && value !== '' && value.length <= TEXT_MAX ? value : undefined;
}

function countAt(record: JsonObject, key: string): number | undefined {
  const value = record[key];
  return typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value : undefined;
}
