import { DASHBOARD_ERRORS } from '../../errors/features/dashboard.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { ok, refused } from '../reply.ts';
import type { MemberDashboard } from './member-dashboard.ts';
import type { ActivityCounters, DashboardStatus } from './status.ts';

interface State {
  readonly context: FeatureContext<'dashboard'>;
  /** Undefined until `listen` is set. The server's code is loaded only then. */
  dashboard?: MemberDashboard;
}

const RECONCILE_MS = 2_000;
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
      async handle(_, { context: { member, name } }) {
        const rows = await member?.sql({ timeoutMs: SQL_MS }, (query) => query(COUNTERS)).catch(() => undefined);
        const [row] = rows ?? [];
        if (row === undefined) return refused(503, DASHBOARD_ERRORS.noMemberAnswers({ name: `PostgreSQL on ${name}` }));
        return ok({
          transactions: Number(row.transactions),
          connections: Number(row.connections),
        } satisfies ActivityCounters);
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
