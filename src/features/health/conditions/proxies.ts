// The conditions of HAProxy and PgBouncer, from what their routers publish in etcd.
import { durationText } from '../../../core/model/units.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { crowdingOf } from '../../routing/crowding.ts';
import { AUTH_USER } from '../../routing/pgbouncer/auth-sql.ts';
import { proxyName } from '../../routing/records.ts';
import type { ProxyStatus } from '../../routing/status.ts';
import { type Conditions, eachMember, lostMachine, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import type { PooledLock } from '../facts/pooled-locks.ts';
import { ctl, sentence, startUnit } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

const FIND_CLIENTS = 'look for an application that leaks connections, or raise the limit of that proxy';

export const PROXY_CONDITIONS = {
  proxy_failing: {
    title: 'proxy failing',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl routing status", and start or repair that proxy',
    hurtsClients: true,
    detect: wholeCluster((snapshot) => {
      const symptoms = snapshot.routing?.proxies
        .filter((it) => isKnown(it, snapshot))
        .flatMap((it) => onMachine(it, snapshot, failing(it, snapshot)));
      return symptoms?.length === 0 && snapshot.routing?.proxies.some(isSlow) ? undefined : symptoms;
    }),
  },
  proxy_offline: {
    title: 'proxy not reporting',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl routing status", and check that host and its router',
    detect: wholeCluster((snapshot) =>
      snapshot.routing?.proxies
        .filter((it) => !isKnown(it, snapshot))
        .flatMap((it) => onMachine(it, snapshot, (isSlow(it) ? slow : offline)(it, snapshot))),
    ),
  },
  proxy_full: {
    title: 'proxy full',
    severity: 'critical',
    about: 'cluster',
    hint: FIND_CLIENTS,
    hurtsClients: true,
    detect: wholeCluster((snapshot) => crowded(snapshot, 'full')),
  },
  proxy_clients_high: {
    title: 'proxy nearly full',
    severity: 'warning',
    about: 'cluster',
    hint: FIND_CLIENTS,
    // A proxy that has filled up has its own alert, and this one neither fires nor ends.
    detect: wholeCluster((snapshot) => {
      const symptoms = crowded(snapshot, 'nearly full');
      return symptoms?.length === 0 && crowded(snapshot, 'full')?.length !== 0 ? undefined : symptoms;
    }),
  },
  pool_queue: {
    title: 'clients queuing in PgBouncer',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl sessions" to see what occupies the pool',
    hurtsClients: true,
    // Without a leader, every client waits.
    detect: wholeCluster(
      (snapshot) =>
        snapshot.view?.leader &&
        snapshot.routing?.proxies.filter((it) => isKnown(it, snapshot)).flatMap((it) => queue(it, snapshot) ?? []),
    ),
  },
  pooled_advisory_lock: {
    title: 'advisory lock left in the pool',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'run "kornakctl pgbouncer reconnect", and move the program that takes the lock to the session port',
    detect: eachMember(({ inspection }, { cluster }) => inspection?.pooled_locks?.map((it) => leftLock(it, cluster))),
  },
  pooled_statement_outdated: {
    title: 'outdated prepared statement in the pool',
    severity: 'warning',
    about: 'member',
    quiet: 'covered',
    coveredBy: ['requests_failing', 'always_failing'],
    hint: 'run "kornakctl pgbouncer reconnect"',
    hurtsClients: true,
    detect: eachMember(({ facts }, { cluster, routing }) => {
      const isPooled = routing?.proxies.some(({ kind }) => kind === 'pgbouncer') === true;
      return facts && (isPooled && facts.trends?.has_outdated_statements === true ? [outdatedStatement(cluster)] : []);
    }),
  },
  pooled_login_denied: {
    title: 'pooled login lacks CONNECT',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'give the user access to that database, or stop its clients',
    detect: eachMember(({ inspection }, { cluster }) =>
      inspection?.logins?.without_connect?.map(({ user, database }) => deniedLogin(user, database, cluster)),
    ),
  },
} satisfies Conditions;

const UNREACHABLE: ReadonlySet<string> = new Set([
  ROUTING_ERRORS.socketMissing.code,
  ROUTING_ERRORS.consoleUnreachable.code,
]);

function isSlow({ problem }: ProxyStatus): boolean {
  return problem?.code === ROUTING_ERRORS.proxySlow.code;
}

function isKnown(proxy: ProxyStatus, snapshot: Snapshot): boolean {
  return proxy.state !== 'offline' && !isSlow(proxy) && !isOutdated(proxy, snapshot);
}

/** A router that has lost power counts as online until its lease ends, with a report from before the failover. */
function isOutdated({ knownPrimary, writesTo, router }: ProxyStatus, snapshot: Snapshot): boolean {
  const primary = snapshot.routing?.primary;
  if (primary === undefined || writesTo === primary) return false;
  if (knownPrimary !== undefined) return knownPrimary !== primary;
  return writesTo !== undefined && lostMachine([router], snapshot).length > 0;
}

/** A failure concerns only its own machine if clients have another proxy of that kind. Otherwise it may cost all writes. */
function onMachine(
  { kind, router }: ProxyStatus,
  snapshot: Snapshot,
  symptom: Symptom | undefined,
): readonly Symptom[] {
  if (symptom === undefined) return [];
  const hasSpare = snapshot.routing?.proxies.some(
    (it) => it.kind === kind && it.router !== router && isKnown(it, snapshot) && failing(it, snapshot) === undefined,
  );
  return [hasSpare === true ? { ...symptom, machine: [router] } : symptom];
}

/** The units are known only on the hosts that setup made. */
function startCommands(unit: string, { isFromSetup }: Snapshot): readonly string[] {
  return isFromSetup === true ? [startUnit(`kornak-${unit}`)] : [];
}

function slow(proxy: ProxyStatus, { cluster }: Snapshot): Symptom {
  return {
    summary: `${proxyName(proxy)} is slow or hangs: ${proxy.problem?.message}`,
    evidence: ['it may still serve its clients'],
    fix: `Check the load on ${proxy.router}, and try to connect through that proxy.`,
    commands: [ctl('routing', 'status', cluster)],
  };
}

function failing(proxy: ProxyStatus, snapshot: Snapshot): Symptom | undefined {
  const { problem, writesTo, router, address, kind } = proxy;
  const name = proxyName(proxy);
  const primary = snapshot.routing?.primary;
  const status = ctl('routing', 'status', snapshot.cluster);
  if (problem !== undefined)
    return {
      summary: `${name} is not working: ${problem.message}`,
      evidence: [`the router on ${router} reports ${problem.code}`],
      fix:
        snapshot.isFromSetup === true
          ? `Start it on ${router} if it is stopped. Otherwise run "kornakctl setup apply cluster.yml", which restores its files.`
          : sentence(problem.hint),
      commands: [...(UNREACHABLE.has(problem.code) ? startCommands(kind, snapshot) : []), status],
    };
  // A PgBouncer that connects through HAProxy does not know where its writes go.
  if (primary === undefined || writesTo === primary || (writesTo === undefined && kind === 'pgbouncer'))
    return undefined;
  const route = writesTo === undefined ? 'has no route to the primary' : `sends writes to ${writesTo} instead of`;
  return {
    summary: `${name} ${route} ${primary}`,
    causes: ['no_primary/'],
    evidence: [`the router on ${router} reports this about ${address}`],
    fix: `If this lasts, read the log of the router on ${router}.`,
    commands: [status],
  };
}

function offline(proxy: ProxyStatus, snapshot: Snapshot): Symptom {
  const { router, address } = proxy;
  const { cluster, isFromSetup } = snapshot;
  const remove =
    isFromSetup === true ? 'remove it from the cluster file, and run "kornakctl setup apply cluster.yml"' : 'forget it';
  return {
    summary: `${proxyName(proxy)} is no longer being updated`,
    causes: lostMachine([router], snapshot),
    evidence: [`the router on ${router} has stopped reporting about ${address}`],
    fix: `Start the agent or the router on ${router}. If that proxy is gone for good, ${remove}.`,
    commands: [
      ...startCommands('router', snapshot),
      ctl('routing', 'status', cluster),
      ...(isFromSetup === true ? [] : [ctl('routing', 'forget', router, cluster)]),
    ],
  };
}

function queue(proxy: ProxyStatus, { cluster, limits: { poolWaitMs }, isFromSetup }: Snapshot): Symptom | undefined {
  const { waiting = 0, longestWaitSeconds: seconds = 0, stalledSeconds: stalled = 0 } = proxy;
  if (waiting === 0 || 1000 * Math.max(seconds, stalled) < poolWaitMs) return undefined;
  const age =
    1000 * seconds < poolWaitMs
      ? `whose pool has had no free connection for ${durationText(1000 * stalled)}`
      : `for up to ${durationText(1000 * seconds)}`;
  return {
    summary: `${waiting} ${waiting === 1 ? 'client waits' : 'clients wait'} in ${proxyName(proxy)}, ${age}`,
    causes: ['no_primary/', 'commits_blocked/', 'requests_failing/'],
    evidence: [`kornak.alerts.pool_wait is ${durationText(poolWaitMs)}`],
    fix: `End the slow or idle transactions that occupy the pool. If there are none, check that PgBouncer is not paused and can log in, or raise default_pool_size or max_user_connections${isFromSetup === true ? ' under proxy.pgbouncer in the cluster file' : ''}.`,
    commands: [ctl('sessions', cluster)],
  };
}

function leftLock({ key, pid, user, database, router }: PooledLock, cluster: string): Symptom {
  return {
    summary: `a connection of PgBouncer on ${router} holds the session advisory lock (${key}) in database ${database}`,
    evidence: [
      `session ${pid} of user ${user} keeps it between transactions, and serves any client of the pool`,
      'until that connection closes, a migration or a job that needs the lock waits or fails, on every port',
    ],
    fix: 'Unless the program that took the lock is still running, free it by replacing the pooled connections. No client is disconnected. Then give that program the session port.',
    commands: [ctl('pgbouncer', 'reconnect', cluster)],
  };
}

function outdatedStatement(cluster: string): Symptom {
  return {
    summary: 'statements have failed within the last minute with "cached plan must not change result type"',
    evidence: [
      'a migration has changed the columns that a prepared statement returns',
      'PgBouncer shares that statement with new clients, so a restart of the application does not help',
    ],
    fix: 'Replace the pooled connections. No client is disconnected. If the application uses the session port, restart it instead.',
    commands: [ctl('pgbouncer', 'reconnect', cluster)],
  };
}

function deniedLogin(user: string, database: string, cluster: string): Symptom {
  const summary = `clients wait in PgBouncer, because user ${user} lacks the CONNECT privilege on database ${database}`;
  const evidence = ['PgBouncer repeats the refused login until query_wait_timeout, and PostgreSQL logs each attempt'];
  if (user === AUTH_USER)
    return { summary, evidence, fix: 'Let PgBouncer look up passwords there.', commands: [ctl('probe', '--repair')] };
  return {
    summary,
    evidence,
    fix: 'If its access was removed on purpose, stop those clients. Otherwise give it back, choosing the level with --access.',
    commands: [ctl('user', 'create', user, '--database', database, '--access', 'connect', '--cluster', cluster)],
  };
}

/** `wanted` selects the full proxies, or those that are nearly full. */
function crowded(snapshot: Snapshot, wanted: 'full' | 'nearly full'): Symptoms {
  return snapshot.routing?.proxies.flatMap((proxy) => {
    const crowding = crowdingOf(proxy, snapshot.limits.connectionsUsedPercent);
    if (crowding?.isFull !== (wanted === 'full') || !isKnown(proxy, snapshot)) return [];
    const leak =
      proxy.largestClientGroup === undefined
        ? 'If an application leaks connections, restart it.'
        : 'If those clients have leaked their connections, restart their application. Do not move them to another proxy, because they would fill that too.';
    const limit =
      snapshot.isFromSetup === true
        ? 'proxy.max_clients, and any max_client_conn, in the cluster file, and run "kornakctl setup apply cluster.yml"'
        : 'the limit of that proxy';
    return {
      summary: crowding.text,
      fix: `${leak} Otherwise raise ${limit}.`,
      commands: [ctl('routing', 'status', snapshot.cluster)],
    };
  });
}
