// What the history of the whole cluster says about the trouble, and where to see it.
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import { hostPortText, isLoopback } from '../../../config/values/address.ts';
import type { FeatureContext } from '../../feature.ts';
import type { Trouble } from '../../health/facts/trends.ts';
import { hostOf } from '../../health/topology.ts';
import { errorText } from '../../query.ts';
import { clusterLoad } from '../cluster-history.ts';
import type { Period } from '../model.ts';

export type Explanation = Pick<Trouble, 'cause' | 'query' | 'hint' | 'url'>;

/** The alert waits for the answer. */
const BUDGET_MS = 4_000;
const QUERY_CHARS = 120;

/** Never rejects. */
export async function explainTrouble(context: FeatureContext<'history'>, period: Period): Promise<Explanation> {
  const source = { callApi: context.callApi, members: context.cluster().view?.members ?? [] };
  const url = dashboardLink(context, period);
  try {
    const { findings } = await clusterLoad(source, { ...period, isOneMember: false, budgetMs: BUDGET_MS });
    // Without the leader's part, the other findings are about the replicas.
    if (findings[0]?.kind === 'gap') return { cause: 'Its history could not be read in time.', url };
    const { summary: cause = 'The history cannot tell why.', query, hint } = findings[0] ?? {};
    const shown = query && (query.length > QUERY_CHARS ? `${query.slice(0, QUERY_CHARS)}…` : query);
    return { cause, query: shown || undefined, hint, url };
  } catch (error) {
    return { cause: `The history could not be read: ${errorText(error)}.`, url };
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
