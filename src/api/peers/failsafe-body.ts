// The bodies of POST and DELETE /failsafe: Patroni's fields, plus Kornak's under `kornak`.
import { isRecord } from '../../core/basics/json-record.ts';
import { lsn, type Lsn } from '../../core/model/lsn.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import type { ForgetRequest, OwnGrantRequest, GrantRequest } from '../../ports/peers.ts';
import type { JsonObject } from '../http/request-body.ts';

/** Real names and URLs are far shorter. The limit matters because they are saved to disk. */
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
      ...(own.isUnfit && { unfit: true }),
      reign: own.term,
      number: own.number,
    },
  };
}

export function forgetBody({ name, scope, to, term, upTo }: ForgetRequest): JsonObject {
  return { name, kornak: { scope, to, reign: term, number: upTo } };
}

export function grantFrom(body: JsonObject): GrantRequest | Problem {
  const name = textAt(body, 'name');
  if (name === undefined) return invalid('name', 'the name of the leader');
  const own = body['kornak'] === undefined ? undefined : ownFrom(body['kornak']);
  if (own !== undefined && 'code' in own) return own;
  return {
    name,
    connUrl: textAt(body, 'conn_url'),
    apiUrl: textAt(body, 'api_url'),
    slots: slotsFrom(body['slots']),
    own,
  };
}

export function forgetFrom(body: JsonObject): ForgetRequest | Problem {
  const name = textAt(body, 'name');
  if (name === undefined) return invalid('name', 'the name of the leader');
  const order = orderFrom(body['kornak']);
  if ('code' in order) return order;
  const { scope, to, term, number } = order;
  return { name, scope, to, term, upTo: number };
}

function ownFrom(value: unknown): OwnGrantRequest | Problem {
  const order = orderFrom(value);
  if ('code' in order) return order;
  const grantMs = isRecord(value) ? countAt(value, 'promise_ms') : undefined;
  if (grantMs === undefined) return invalid('kornak.promise_ms', 'a number of milliseconds');
  return { ...order, grantMs, ...(isRecord(value) && value['unfit'] === true && { isUnfit: true }) };
}

function orderFrom(value: unknown): Omit<OwnGrantRequest, 'grantMs'> | Problem {
  if (!isRecord(value)) return invalid('kornak', 'an object');
  const scope = textAt(value, 'scope');
  const to = textAt(value, 'to');
  const term = countAt(value, 'reign');
  const number = countAt(value, 'number');
  if (scope === undefined || to === undefined)
    return invalid('kornak.scope and kornak.to', 'the cluster and the name of the receiver');
  if (term === undefined || number === undefined) return invalid('kornak.reign and kornak.number', 'numbers');
  return { scope, to, term, number };
}

/** A position is a number or a numeric string. Other entries are ignored. */
function slotsFrom(value: unknown): Readonly<Record<string, Lsn>> {
  if (!isRecord(value)) return {};
  const slots = Object.entries(value).flatMap(([name, position]) => {
    const isPosition = typeof position === 'number' || typeof position === 'string';
    return isPosition && /^\d{1,19}$/.test(String(position)) ? [[name, lsn(BigInt(position))] as const] : [];
  });
  return Object.fromEntries(slots);
}

function invalid(field: string, expected: string): Problem {
  return API_ERRORS.invalidField({ field, expected });
}

function textAt(record: JsonObject, key: string): string | undefined {
  const value = record[key];
  return typeof value === 'string' && value !== '' && value.length <= TEXT_MAX ? value : undefined;
}

function countAt(record: JsonObject, key: string): number | undefined {
  const value = record[key];
  return typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value : undefined;
}
