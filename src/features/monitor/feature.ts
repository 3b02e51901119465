import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature, FeatureContext, FeatureRoute, LocalMember, RouteRequest } from '../feature.ts';
import { ok, refused } from '../reply.ts';
import { diagnoseFromMember } from './doctor/from-member.ts';
import { inspectMember } from './doctor/inspect-member.ts';
import { collectMemberFacts } from './facts/collect.ts';
import { collectLogs } from './logs/collect-logs.ts';
import { LogSources } from './logs/sources.ts';
import { choice, InvalidParameter } from './parameters.ts';
import { secretsIn, withoutSecretText, withoutSecretValues } from './secrets.ts';
import { collectStats, serverOf } from './stats/collect-stats.ts';
import type { MemberStatements } from './cli/enable-statements.ts';
import { createStatementsExtension, statementsState } from './stats/statements.ts';
import { STATS_VIEWS } from './stats/stats.ts';

interface Monitor {
  readonly context: FeatureContext<'monitor'>;
  readonly member: LocalMember;
  readonly logs: LogSources;
}

type Route = FeatureRoute<Monitor | undefined>;

function route(
  method: Route['method'],
  path: string,
  doc: string,
  answer: (monitor: Monitor, request: RouteRequest) => unknown,
): Route {
  const handle: Route['handle'] = async (request, monitor) => {
    if (monitor === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
    try {
      return ok(await answer(monitor, request));
    } catch (error) {
      if (error instanceof InvalidParameter) return refused(400, error.problem);
      throw error;
    }
  };
  return { method, path, doc, handle };
}

/** It does nothing between requests. */
export const monitorFeature: Feature<'monitor', Monitor | undefined> = {
  name: 'monitor',
  start: (context) =>
    context.member && { context, member: context.member, logs: new LogSources(context, context.member) },
  routes: [
    route('GET', '/status', "This member's disks, certificates, replication, slots and WAL archiver.", ({ member }) =>
      collectMemberFacts(member),
    ),
    route(
      'GET',
      '/stats/:view',
      'Statistics of this member: replication, wal, slots, connections, queries, tables or locks. Parameters: limit, sort, database.',
      ({ member }, { params, query }) => collectStats(member, choice('view', params['view'] ?? '', STATS_VIEWS), query),
    ),
    route(
      'GET',
      '/statements',
      'Whether pg_stat_statements is installed, loaded and created on this member.',
      statements,
    ),
    route(
      'POST',
      '/statements',
      'Creates the pg_stat_statements extension. Send it to the primary.',
      async (monitor) => {
        await serverOf(monitor.member).sql(createStatementsExtension);
        return statements(monitor);
      },
    ),
    route(
      'GET',
      '/parameters',
      'The PostgreSQL parameters that differ from their defaults, with secrets masked.',
      parameters,
    ),
    route(
      'GET',
      '/logs',
      "This host's logs in time order. Parameters: since, until, lines, source, and after (the cursor of an earlier response).",
      ({ logs, member }, { query }) => collectLogs(logs, member.config(), query),
    ),
    route(
      'GET',
      '/doctor',
      'Checks the whole cluster from this member, like kornakctl doctor.',
      ({ context, member }) => diagnoseFromMember(context, member),
    ),
    route('GET', '/inspection', 'What kornakctl doctor needs to know about this member.', ({ context, member }) =>
      inspectMember(context, member),
    ),
    route('GET', '/clock', "This member's time, in milliseconds since 1970.", () => ({ clock_ms: Date.now() })),
  ],
};

async function statements({ member }: Monitor): Promise<MemberStatements> {
  const { name, postgresql } = member.config();
  const local = [postgresql, ...Object.values(postgresql.byRole)];
  const isSetLocally = local.some((each) => 'shared_preload_libraries' in each.parameters);
  return { member: name, is_set_locally: isSetLocally, ...(await serverOf(member).sql(statementsState)) };
}

async function parameters({ member }: Monitor): Promise<unknown> {
  const rows = await serverOf(member).sql((query) =>
    query(
      `select name, current_setting(name) as value from pg_settings where source not in ('default', 'client', 'session') order by 1`,
    ),
  );
  const secrets = secretsIn(member.config());
  return withoutSecretValues(
    Object.fromEntries(rows.map(({ name, value }) => [String(name), withoutSecretText(String(value), secrets)])),
  );
}
