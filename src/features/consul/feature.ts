// Keeps this member's service in the local Consul agent up to date. Consul has no part in elections.
import { isDeepStrictEqual } from 'node:util';
import { apiClient } from '../../api/client.ts';
import { documentOf, failureDetail, statusOf } from '../../client/call-member.ts';
import { oneLine } from '../../core/basics/one-line.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { CONSUL_ERRORS } from '../../errors/features/consul.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { type Service, wantedService } from './service.ts';

type Context = FeatureContext<'consul'>;

interface Registration {
  /** What Consul last confirmed. Undefined after a failure, whose outcome may be unknown. */
  confirmed: { readonly service: Service | 'none'; readonly atMs: number } | undefined;
}

const LOOK_MS = 500;
/** Consul forgets a service when it loses its data, or when the check has failed for long. */
const VERIFY_MS = 5_000;
const CALL_MS = 3_000;
const DETAIL_LENGTH_MAX = 200;

/** The service outlives the feature, so that restarting the agent does not remove the primary from DNS. */
export const consulFeature: Feature<'consul', Registration> = {
  name: 'consul',
  isUrgent: true,
  routes: [],
  start(context) {
    const registration: Registration = { confirmed: undefined };
    context.repeat(LOOK_MS, () => update(context, registration));
    return registration;
  },
};

function currentService(context: Context): ReturnType<typeof wantedService> {
  const { member, scope, name } = context;
  const status = member?.status();
  if (member === undefined || status === undefined || !context.isConfigured()) return 'unchanged';
  const { restapi, postgresql } = member.config();
  const connUrl = status.connUrls?.[name] ?? postgresql.connUrl;
  return wantedService({ ...status, scope, apiUrl: restapi.apiUrl, connUrl }, context.settings());
}

async function update(context: Context, registration: Registration): Promise<void> {
  const service = currentService(context);
  const atMs = context.clock.bootMs();
  const { confirmed } = registration;
  if (service === 'unchanged') return;
  const isSame = confirmed !== undefined && isDeepStrictEqual(confirmed.service, service);
  if (isSame && (service === 'none' || atMs - confirmed.atMs < VERIFY_MS)) return;
  registration.confirmed = undefined;
  const id = `${context.scope}/${context.name}`;
  const exists = Object.hasOwn(await callConsul(context, 'GET', 'services'), id);
  if (service === 'none') {
    if (exists) await callConsul(context, 'PUT', `service/deregister/${encodeURIComponent(id)}`);
  } else if (!isSame || !exists) await register(context, id, service);
  registration.confirmed = { service, atMs };
}

/** Without an initial status, the member would be missing from DNS until Consul's first check. */
async function register(context: Context, id: string, service: Service): Promise<void> {
  const health = await context.callApi({ method: 'GET', url: service.Check.HTTP, budgetMs: CALL_MS });
  const check = { ...service.Check, Status: statusOf(health) === 200 ? 'passing' : 'critical' };
  await callConsul(context, 'PUT', 'service/register', { ...service, ID: id, Check: check });
  context.log.log('INFO', `registered service ${id} in Consul, with the health check ${check.HTTP}`);
}

async function callConsul(
  context: Context,
  method: 'GET' | 'PUT',
  path: string,
  body?: JsonRecord,
): Promise<JsonRecord> {
  const { url, token, verifies, caFile, certFile, keyFile } = context.settings();
  const inherited = process.env['CONSUL_HTTP_TOKEN'];
  const bearerToken = token ?? (inherited === undefined ? undefined : new Redacted(inherited));
  const target = new URL(`/v1/agent/${path}`, url);
  const call = apiClient({ bearerToken, caFile, certFile, keyFile, isInsecure: !verifies });
  const reply = await call({ method, url: target.href, body, budgetMs: CALL_MS });
  if (statusOf(reply) === 200) return documentOf(reply);
  const detail = oneLine(failureDetail(reply).slice(0, DETAIL_LENGTH_MAX));
  throw new KornakError(CONSUL_ERRORS.requestFailed({ address: target.origin, detail }));
}
