import type { FeatureReply } from '../../core/model/feature-messages.ts';
import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { ok, refused } from '../reply.ts';
import type { MemberDashboard } from './member-dashboard.ts';
import type { ActivityCounters, DashboardStatus } from './status.ts';

interface State {
  readonly context: FeatureContext<'dashboard'>;
  /** Undefined until `listen` is set. The server's code is loaded only then. */
  dashboard?: MemberDashboard;
  counters?: { readonly atMs: number; readonly reply: Promise<FeatureReply> };
}

const RECONCILE_MS = 2_000;
/** The dashboards of all members ask within this time, and share one query. */
const SHARED_MS = 1_000;
const SQL_MS = 3_000;
const OFF: DashboardStatus = { url: null, login_required: false, problem: null };

const COUNTERS = `select sum(xact_commit + xact_rollback)::float8 as transactions,
  (select count(*)::int from pg_catalog.pg_stat_activity
    where backend_type = 'client backend' and pid <> pg_catalog.pg_backend_pid()) as connections
  from pg_catalog.pg_stat_database`;

export const dashboardFeature: Feature<'dashboard', State> = {
  name: 'dashboard',
  routes: [
    {
      method: 'GET',
      path: '/status',
      doc: "The address of this member's dashboard, and why it is not served as configured.",
      handle: (_, { dashboard }) => ok(dashboard?.status() ?? OFF),
    },
    {
      method: 'GET',
      path: '/counters',
      doc: "This member's transaction and connection counts, for the dashboard's charts.",
      handle(_, state) {
        if (state.counters === undefined || performance.now() - state.counters.atMs > SHARED_MS)
          state.counters = { atMs: performance.now(), reply: readCounters(state.context) };
        return state.counters.reply;
      },
    },
    {
      method: 'GET',
      path: '/history',
      doc: "The last hour of the charts, as this member's dashboard has sampled it.",
      handle: (_, { dashboard }) => ok(dashboard?.samples ?? []),
    },
  ],
  start(context) {
    const state: State = { context };
    context.repeat(RECONCILE_MS, async () => {
      if (context.settings().listen !== undefined)
        state.dashboard ??= new (await import('./member-dashboard.ts')).MemberDashboard(context);
      await state.dashboard?.reconcile();
    });
    context.onStop(() => state.dashboard?.stop());
    return state;
  },
};

async function readCounters({ member, name }: State['context']): Promise<FeatureReply> {
  const [row] = (await member?.sql({ timeoutMs: SQL_MS }, (query) => query(COUNTERS)).catch(() => undefined)) ?? [];
  if (row === undefined) return refused(503, DASHBOARD_ERRORS.noMemberAnswers({ name: `PostgreSQL on ${name}` }));
  return ok({
    transactions: Number(row.transactions),
    connections: Number(row.connections),
  } satisfies ActivityCounters);
}
