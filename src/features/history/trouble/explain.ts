// What the history of the whole cluster says about the trouble, and where to see it.
import { readEndpoints } from '../../../client/connect/endpoints.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import { hostPortText, isLoopback } from '../../../config/values/address.ts';
import { failed, succeeded } from '../../../core/basics/result.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FeatureContext } from '../../feature.ts';
import { schemaScanOf } from '../../health/facts/collect.ts';
import { maySequenceExplain } from '../../health/facts/trends.ts';
import { hostOf } from '../../health/topology.ts';
import { clusterLoad } from '../cluster-history.ts';
import type { Period } from '../model.ts';
import { type Explanation, explanationFor, type History, type Signs } from './cause.ts';

/** The alert waits for the answer. */
const BUDGET_MS = 4_000;

/** Never rejects. */
export async function explainTrouble(
  context: FeatureContext<'history'>,
  period: Period,
  signs: Signs,
): Promise<Explanation> {
  const explanation = explanationFor(signs, await readHistory(context, period));
  // The remedy for an exhausted sequence comes from a scan that otherwise runs only every few minutes.
  if (maySequenceExplain(explanation) && context.member) await schemaScanOf(context.member)?.refresh('fresh');
  const endpoints = await readEndpoints(context.scope).catch(() => undefined);
  return { ...explanation, url: endpoints?.isDashboardClosed === true ? undefined : dashboardLink(context, period) };
}

async function readHistory(context: FeatureContext<'history'>, period: Period): Promise<History> {
  const source = { callApi: context.callApi, members: context.cluster().view?.members ?? [] };
  try {
    const report = await clusterLoad(source, {
      ...period,
      isOneMember: false,
      omitsReplicas: true,
      budgetMs: BUDGET_MS,
    });
    const lacksLeader = report.verdict === null;
    return lacksLeader ? failed('the history could not be read in time') : succeeded(report);
  } catch (error) {
    return failed(`the history could not be read: ${reasonOf(error)}`);
  }
}

/** Undefined unless this member serves a dashboard that other machines can open. */
function dashboardLink(context: FeatureContext<'history'>, period: Period): string | undefined {
  const decoded = featureSettingsOf(context.sources(), 'dashboard');
  const listen = 'settings' in decoded ? decoded.settings.listen : undefined;
  if (listen === undefined || isLoopback(listen.host)) return undefined;
  const own = context.cluster().view?.members.find(({ name }) => name === context.name);
  const host = ['0.0.0.0', '::', '*'].includes(listen.host) ? hostOf(own?.data.apiUrl) : listen.host;
  const [from, to] = [period.from_ms, period.to_ms].map((ms) => new Date(ms).toISOString());
  return host === '' ? undefined : `https://${hostPortText({ ...listen, host })}/#/performance?from=${from}&to=${to}`;
}
