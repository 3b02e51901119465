import { historyRow } from '../../core/layout/history-key.ts';
import { withoutLikelySecrets, withoutSecrets } from '../../core/settings/hidden-secrets.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, bare, errorText, json, page } from '../http/answer.ts';
import { clusterDocument } from './cluster-document.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { healthStatus } from './health.ts';
import { exposition } from '../metrics/exposition.ts';
import { OWN_METRICS, readingOf } from '../metrics/own-metrics.ts';
import { PATRONI_METRICS } from '../metrics/patroni-metrics.ts';
import { isAlive, isReady } from './probes.ts';
import { statusDocument, unknownStatus } from './status-document.ts';

export function getHealth({ path, query }: ApiRequest, context: HandlerContext): Answer {
  return { ...recentDocument(context), status: healthStatus(path, query, context.situation) };
}

export function getStatus(_: ApiRequest, context: HandlerContext): Answer {
  return json(200, documentOf(context));
}

export function getLiveness(_: ApiRequest, { situation, runtimeApi, startedMs }: HandlerContext): Answer {
  return bare(isAlive(situation, runtimeApi.nowMs(), startedMs));
}

export function getReadiness({ query }: ApiRequest, { situation }: HandlerContext): Answer {
  return bare(situation !== undefined && isReady(situation, query));
}

export function getCluster(_: ApiRequest, { situation, scope }: HandlerContext): Answer {
  if (situation?.view === undefined) return etcdUnreachable();
  return json(200, clusterDocument(situation.view, scope));
}

export function getHistory(_: ApiRequest, { situation }: HandlerContext): Answer {
  if (situation?.view === undefined) return etcdUnreachable();
  return json(200, (situation.view.history.value ?? []).map(historyRow));
}

export function getConfig({ isAdmitted }: ApiRequest, { situation }: HandlerContext): Answer {
  if (situation?.view === undefined) return etcdUnreachable();
  const { raw } = situation.view.config;
  if (raw === undefined) return page(502, API_ERRORS.noConfig());
  return json(200, isAdmitted ? withoutSecrets(raw) : withoutLikelySecrets(raw));
}

export async function getMetrics(
  _: ApiRequest,
  { situation, meter, scope, name, features }: HandlerContext,
): Promise<Answer> {
  if (situation === undefined) return errorText(503, API_ERRORS.starting());
  const reading = { ...readingOf(situation, meter), certificateExpiryS: meter.certificateExpiryS() };
  const body = exposition<typeof reading>([...PATRONI_METRICS, ...OWN_METRICS], reading, { scope, name });
  return { status: 200, contentType: 'text/plain', body: body + ((await features?.metrics()) ?? '') };
}

export function etcdUnreachable(): Answer {
  return errorText(503, API_ERRORS.etcdUnreachable());
}

/** The checks of several proxies arrive together, and only their status code depends on the exact time. */
function recentDocument(context: HandlerContext): Answer {
  const { cache, runtimeApi } = context;
  const snapshot = runtimeApi.snapshot();
  const atMs = runtimeApi.nowMs();
  const known = cache.get('/', snapshot, atMs);
  if (known !== undefined) return known;
  const answer = json(200, documentOf(context));
  if (snapshot !== undefined) cache.set('/', { snapshot, atMs, answer });
  return answer;
}

function documentOf({ situation, name, scope, meter }: HandlerContext): Readonly<Record<string, unknown>> {
  return situation === undefined ? unknownStatus(name, scope) : statusDocument(situation, meter.logBacklog());
}
