// Names the first hop that fails, counted from PostgreSQL outwards: a proxy is not blamed for what fails behind it.
import { PROBE_NAME } from '../../config/features/probe.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import type { Problem } from '../../errors/problem.ts';
import { TLS_FILES_LATE } from '../../postgres/access/base/sql-failure.ts';
import type { Endpoint } from './endpoints.ts';
import { type AttemptError, CODES } from './session.ts';
import { isSharedAddress, LOAD_BALANCER, type ProbeFailure, VIRTUAL_IP } from './status.ts';

export interface Tried {
  readonly endpoint: Endpoint;
  readonly error: AttemptError | undefined;
}

const MESSAGE_LENGTH_MAX = 300;
/** A wrong password, a missing privilege, or a missing database, schema, table or function. */
const OWN_OBJECTS = new Set(['28P01', '42501', '3D000', '3F000', '42P01', '42883']);
const NO_ROUTE = new Set(['EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT', 'ENOTFOUND', 'EAI_AGAIN']);

export function loginFailure(endpoint: Endpoint, error: AttemptError, all: readonly Tried[]): ProbeFailure {
  if (error.detail === TLS_FILES_LATE) return failure('probe', PROBE_ERRORS.starved());
  const own = evidentFailure(endpoint, error);
  if (endpoint.host === LOAD_BALANCER && (own === undefined || own.hop === 'network'))
    return balancerFailure(endpoint, error, all);
  if (own !== undefined) return own;
  const behind = nextHop(endpoint, all);
  if (behind?.error !== undefined) return loginFailure(behind.endpoint, behind.error, all);
  if (endpoint.kind === 'direct') return failure('postgresql', PROBE_ERRORS.serverFailed(error));
  if (endpoint.kind === 'pool') return failure('pgbouncer', PROBE_ERRORS.poolerFailed(error));
  return failure('haproxy', PROBE_ERRORS.proxyFailed(error));
}

/** Blames the balancer, unless that port fails on every proxy host too. It has no hop of its own. */
function balancerFailure({ kind }: Endpoint, error: AttemptError, all: readonly Tried[]): ProbeFailure {
  const targets = all.filter(({ endpoint }) => endpoint.kind === kind && !isSharedAddress(endpoint.host));
  const [first] = targets;
  if (first?.error !== undefined && targets.every((each) => each.error !== undefined))
    return loginFailure(first.endpoint, first.error, all);
  return failure('network', PROBE_ERRORS.balancerFailed(error));
}

export function commitFailure(error: AttemptError): ProbeFailure {
  if (error.detail === TLS_FILES_LATE) return failure('probe', PROBE_ERRORS.starved());
  if (error.code === CODES.unconfirmed) return failure('standby', PROBE_ERRORS.commitWaits(error));
  if (OWN_OBJECTS.has(error.code ?? '')) return failure('probe', PROBE_ERRORS.notReady(error));
  return failure('postgresql', PROBE_ERRORS.commitFailed(error));
}

/** Undefined if the error does not show where it arose. */
function evidentFailure({ kind, host }: Endpoint, { code = '', detail }: AttemptError): ProbeFailure | undefined {
  if (code === CODES.readOnly) return failure('postgresql', PROBE_ERRORS.readOnly());
  if (NO_ROUTE.has(code))
    return failure(host === VIRTUAL_IP ? 'virtual_ip' : 'network', PROBE_ERRORS.unreachable({ host, detail }));
  if (kind === 'pool' && detail.includes('max_client_conn')) return failure('pgbouncer', PROBE_ERRORS.poolerFull());
  const isSqlState = /^\d[0-9A-Z]{4}$/.test(code);
  if (!isSqlState && (/CERT|SSL|TLS|SIGNATURE/.test(code) || /not support SSL|TLS files/.test(detail)))
    return failure('tls', PROBE_ERRORS.tlsFailed({ detail }));
  // PgBouncer also passes on the errors of its own login and lookup.
  return isSqlState && kind !== 'pool' ? serverFailure(code, detail) : undefined;
}

function serverFailure(code: string, detail: string): ProbeFailure {
  if (OWN_OBJECTS.has(code) || detail.includes(`role "${PROBE_NAME}"`))
    return failure('probe', PROBE_ERRORS.notReady({ detail }));
  return failure('postgresql', PROBE_ERRORS[code === '28000' ? 'rejected' : 'serverFailed']({ detail }));
}

/** The leader's port explains nothing while another proxy reaches it. */
function nextHop({ kind, host }: Endpoint, all: readonly Tried[]): Tried | undefined {
  if (kind === 'read' || kind === 'direct') return undefined;
  const haproxy = all.find(({ endpoint }) => endpoint.kind === 'write' && endpoint.host === host);
  if (kind === 'pool' && haproxy !== undefined) return haproxy;
  if (all.some(({ endpoint, error }) => endpoint.kind === kind && error === undefined)) return undefined;
  return all.find(({ endpoint }) => endpoint.kind === 'direct');
}

function failure(hop: ProbeFailure['hop'], { code, message, hint }: Problem): ProbeFailure {
  return { hop, code, message: oneLine(message).slice(0, MESSAGE_LENGTH_MAX), hint };
}
