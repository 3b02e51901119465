import type { JsonRecord } from '../../core/basics/json-record.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature, FeatureContext, LocalMember } from '../feature.ts';
import { ok, refused, type Reply } from '../reply.ts';
import { routesOf } from '../route.ts';
import { askPoolClients } from '../routing/pgbouncer/clients.ts';
import { MONITOR_API } from './api.ts';
import { DatabaseScan } from './doctor/database-scan.ts';
import { diagnoseFromMember, sitesFromMember } from './doctor/from-member.ts';
import { inspectMember } from './doctor/inspect-member.ts';
import { collectMemberFacts } from '../health/facts/collect.ts';
import { collectLogs } from './logs/collect-logs.ts';
import { LogSources } from './logs/sources.ts';
import { LOGS_QUERY, SESSIONS_QUERY, SIGNAL_BODY, SIGNAL_QUERY, STATS_QUERY } from './requests.ts';
import { secretsIn, withoutSecretText, withoutSecretValues } from './secrets.ts';
import { crowdedProxies } from './sessions/crowded-proxies.ts';
import { listSessions, signalSession } from './sessions/local-sessions.ts';
import { PoolClients } from './sessions/pool-clients.ts';
import { collectStats, databasesOf, serverOf } from './stats/collect-stats.ts';
import { createStatementsExtension, statementsState } from './stats/statements.ts';
import type { MemberStatements } from './stats/stats.ts';

interface Monitor {
  readonly context: FeatureContext<'monitor'>;
  readonly member: LocalMember;
  readonly logs: LogSources;
  readonly scan: DatabaseScan;
  readonly pool: PoolClients;
}

const UNLOGGED_MS = 5_000;

const route = routesOf<Monitor | undefined>(({ field: name, message: expected }, { params, query }) => {
  const value = JSON.stringify((params[name] ?? query[name] ?? '').slice(0, 100));
  return refused(400, MONITOR_ERRORS.invalidParameter({ name, value, expected }));
});

function onMember<Query, Body>(
  answer: (monitor: Monitor, query: Query) => Body | Promise<Body>,
): (request: { readonly query: Query }, monitor: Monitor | undefined) => Promise<Reply<Body>> {
  return async ({ query }, monitor) => {
    if (monitor === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
    return ok(await answer(monitor, query));
  };
}

/** It does nothing between requests. */
export const monitorFeature: Feature<'monitor', Monitor | undefined> = {
  name: 'monitor',
  start: (context) =>
    context.member && {
      context,
      member: context.member,
      logs: new LogSources(context, context.member),
      scan: new DatabaseScan(context.member),
      pool: new PoolClients((pids) => askPoolClients(context, pids)),
    },
  routes: [
    route({
      ...MONITOR_API.status,
      doc: "This member's disks, certificates, replication, slots and WAL archiver.",
      handle: onMember(({ member, context }) => collectMemberFacts(member, context.clock)),
    }),
    route({
      ...MONITOR_API.stats,
      doc: 'Statistics of this member: replication, wal, slots, connections, queries, tables or locks. Parameters: limit, sort, database, all.',
      query: STATS_QUERY,
      handle: onMember(({ member }, query) => collectStats(member, query.view, query)),
    }),
    route({
      ...MONITOR_API.databases,
      doc: 'The names of the databases that accept connections, without templates.',
      handle: onMember(({ member }) => databasesOf(serverOf(member), undefined)),
    }),
    route({
      ...MONITOR_API.sessions,
      doc: "This member's sessions, in the order of the blocking tree. Parameters: limit, pid, database, all.",
      query: SESSIONS_QUERY,
      handle: onMember(async ({ context, member, pool }, query) => ({
        ...(await listSessions(member, query, pool)),
        crowded_proxies: crowdedProxies(context),
      })),
    }),
    routesOf<Monitor | undefined>()({
      ...MONITOR_API.signal,
      doc: "Cancels the query of a session (`cancel`) or ends it (`end`), if `started_at` is the session's start time. With the parameter `transaction`, a start time or `none`, a session that is in another transaction is not ended.",
      query: SIGNAL_QUERY,
      body: SIGNAL_BODY,
      async handle({ query, body, caller = 'unknown' }, monitor) {
        if (monitor === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
        return ok(
          await signalSession(monitor.member, { ...query, ...body, caller }, (event) => monitor.context.publish(event)),
        );
      },
    }),
    route({
      ...MONITOR_API.statements,
      doc: 'Whether pg_stat_statements is installed, loaded and created on this member.',
      handle: onMember(statements),
    }),
    route({
      ...MONITOR_API.enableStatements,
      doc: 'Creates the pg_stat_statements extension. Send it to the primary.',
      handle: onMember(async (monitor) => {
        await serverOf(monitor.member).sql(createStatementsExtension);
        return statements(monitor);
      }),
    }),
    route({
      ...MONITOR_API.parameters,
      doc: 'The PostgreSQL parameters that differ from their defaults, with secrets masked.',
      handle: onMember(parameters),
    }),
    route({
      ...MONITOR_API.logs,
      doc: "This host's logs in time order. Parameters: since, until, lines, source, and after (the cursor of an earlier response).",
      query: LOGS_QUERY,
      handle: onMember(({ logs, member }, query) => collectLogs(logs, member.config(), query)),
    }),
    route({
      ...MONITOR_API.doctor,
      doc: 'Checks the whole cluster from this member, like kornakctl doctor.',
      handle: onMember(({ context, member }) => diagnoseFromMember(context, member)),
    }),
    route({
      ...MONITOR_API.sites,
      doc: 'What the loss of each site would do to etcd, the leader and acknowledged commits.',
      handle: onMember(({ context, member }) => sitesFromMember(context, member)),
    }),
    route({
      ...MONITOR_API.inspection,
      doc: 'What kornakctl doctor needs to know about this member.',
      handle: onMember(({ context, member, scan }) => inspectMember(context, member, scan)),
    }),
    route({
      ...MONITOR_API.unlogged,
      doc: 'The unlogged tables that a change of primary would empty. Send it to the primary.',
      handle: onMember(async ({ scan }) => (await scan.read(UNLOGGED_MS)).unlogged),
    }),
    route({
      ...MONITOR_API.clock,
      doc: "This member's time, in milliseconds since 1970.",
      handle: onMember(() => ({ clock_ms: Date.now() })),
    }),
  ],
};

async function statements({ member }: Monitor): Promise<MemberStatements> {
  const { name, postgresql } = member.config();
  const local = [postgresql, ...Object.values(postgresql.byRole)];
  const isSetLocally = local.some((each) => 'shared_preload_libraries' in each.parameters);
  return { member: name, is_set_locally: isSetLocally, ...(await serverOf(member).sql(statementsState)) };
}

async function parameters({ member }: Monitor): Promise<JsonRecord> {
  const rows = await serverOf(member).sql((query) =>
    query(
      `select name, current_setting(name) as value from pg_settings where source not in ('default', 'client', 'session') order by 1`,
    ),
  );
  const secrets = secretsIn(member.config());
  return Object.fromEntries(
    rows.map(({ name, value }) => [
      String(name),
      withoutSecretValues(withoutSecretText(String(value), secrets), String(name)),
    ]),
  );
}
