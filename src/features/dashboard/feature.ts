import { z } from 'zod';
import { memberAt } from '../../client/members/find.ts';
import { DAY_MS, HOUR_MS } from '../../core/basics/magnitudes.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { recentSamples } from '../history/cluster-history.ts';
import type { Sample } from '../history/model.ts';
import { type CounterReader, sharedCounters } from '../history/record/counters.ts';
import { ok, refused } from '../reply.ts';
import { routesOf } from '../route.ts';
import { DASHBOARD_API } from './api.ts';
import type { MemberDashboard } from './member-dashboard.ts';
import { ownAddresses } from './shared-addresses.ts';
import type { DashboardStatus } from './status.ts';

interface State {
  readonly context: FeatureContext<'dashboard'>;
  /** Undefined until `listen` is set. The server's code is loaded only then. */
  dashboard?: MemberDashboard;
  readonly counters: CounterReader;
}

const RECONCILE_MS = 2_000;
const OFF: DashboardStatus = { url: null, login_required: false, problem: null };

const route = routesOf<State>();

export const dashboardFeature: Feature<'dashboard', State> = {
  name: 'dashboard',
  routes: [
    route({
      ...DASHBOARD_API.status,
      doc: "The address of this member's dashboard, why it is not served as configured, and the virtual IP or load balancer.",
      handle: async (_, { dashboard, context }) =>
        ok({ ...(dashboard?.status() ?? OFF), ...(await ownAddresses(context.scope)) }),
    }),
    route({
      ...DASHBOARD_API.counters,
      doc: "This member's activity counters, wait events, CPU, memory and disks, for the dashboard's charts.",
      query: z.object({ partial: z.string().optional() }),
      async handle({ query }, { context: { name }, counters }) {
        const found = await counters();
        return found.transactions !== undefined || query.partial === 'true'
          ? ok(found)
          : refused(503, DASHBOARD_ERRORS.noMemberAnswers({ name: `PostgreSQL on ${name}` }));
      },
    }),
    route({
      ...DASHBOARD_API.lastHour,
      doc: 'The last hour of the charts, from the history of all members.',
      handle: async (_, { context }) => ok(await samplesOf(context, HOUR_MS)),
    }),
    route({
      ...DASHBOARD_API.lastDay,
      doc: 'The last 24 hours of the charts. Samples older than an hour are merged.',
      handle: async (_, { context }) => ok(await samplesOf(context, DAY_MS)),
    }),
  ],
  start(context) {
    const state: State = { context, counters: sharedCounters(context) };
    context.repeat(RECONCILE_MS, async () => {
      if (context.settings().listen !== undefined)
        state.dashboard ??= new (await import('./member-dashboard.ts')).MemberDashboard(context);
      await state.dashboard?.reconcile();
    });
    context.onStop(() => state.dashboard?.stop());
    return state;
  },
};

function samplesOf({ callApi, member }: State['context'], spanMs: number): Promise<readonly Sample[]> {
  const members = Object.entries(member?.status()?.apiUrls ?? {}).map(([name, url]) => memberAt(name, url));
  return recentSamples({ callApi, members }, spanMs);
}
