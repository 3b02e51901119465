// The conditions of HAProxy and PgBouncer, from what their routers publish in etcd.
import { durationText } from '../../../core/model/units.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { ctl, sentence } from '../../monitor/doctor/checks/check.ts';
import type { Evidence } from '../../monitor/doctor/evidence.ts';
import { SETUP_ETCD_UNIT } from '../../monitor/doctor/other-services.ts';
import { proxyName } from '../../routing/records.ts';
import type { ProxyStatus } from '../../routing/status.ts';
import { type Conditions, type Symptom, wholeCluster } from './condition.ts';

export const PROXY_CONDITIONS = {
  proxy_failing: {
    title: 'proxy failing',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl routing status", and start or repair that proxy',
    detect: wholeCluster(({ routing }) => {
      const symptoms = routing?.proxies.filter(isKnown).flatMap((it) => failing(it, routing.primary));
      return symptoms?.length === 0 && routing?.proxies.some(isSlow) ? undefined : symptoms;
    }),
  },
  proxy_offline: {
    title: 'proxy not reporting',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl routing status", and check that host and its router',
    detect: wholeCluster(({ routing }) =>
      routing?.proxies.filter((it) => !isKnown(it)).map((it) => (isSlow(it) ? slow(it) : offline(it))),
    ),
  },
  pool_queue: {
    title: 'clients queuing in PgBouncer',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl sessions" to see what occupies the pool',
    // Without a leader, every client waits.
    detect: wholeCluster(
      ({ routing, view }, { poolWaitMs }) =>
        view?.leader && routing?.proxies.filter(isKnown).flatMap((it) => queue(it, poolWaitMs)),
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

function isKnown(proxy: ProxyStatus): boolean {
  return proxy.state !== 'offline' && !isSlow(proxy);
}

/** The units are known only on the members that setup made. */
function startCommands(unit: string, { router }: ProxyStatus, { etcdUnit, members }: Evidence): readonly string[] {
  const isFromSetup = etcdUnit === SETUP_ETCD_UNIT && members.some(({ name }) => name === router);
  return isFromSetup ? [shellCommand('systemctl', 'start', `kornak-${unit}`)] : [];
}

function slow(proxy: ProxyStatus): Symptom {
  return {
    summary: `${proxyName(proxy)} is slow or hangs: ${proxy.problem?.message}`,
    advice: ({ cluster }) => ({
      evidence: ['it may still serve its clients'],
      fix: `Check the load on ${proxy.router}, and try to connect through that proxy.`,
      commands: [ctl('routing', 'status', cluster)],
    }),
  };
}

function failing(proxy: ProxyStatus, primary: string | undefined): readonly Symptom[] {
  const { problem, writesTo, router, address, kind } = proxy;
  const name = proxyName(proxy);
  if (problem !== undefined)
    return [
      {
        summary: `${name} is not working: ${problem.message}`,
        advice: (evidence) => ({
          summary: `${name} is not working`,
          evidence: [`${problem.code}: ${problem.message}`],
          fix: sentence(problem.hint),
          commands: [
            ...(UNREACHABLE.has(problem.code) ? startCommands(kind, proxy, evidence) : []),
            ctl('routing', 'status', evidence.cluster),
          ],
        }),
      },
    ];
  // A PgBouncer that connects through HAProxy does not know where its writes go.
  if (primary === undefined || writesTo === primary || (writesTo === undefined && kind === 'pgbouncer')) return [];
  const route = writesTo === undefined ? 'has no route to the primary' : `sends writes to ${writesTo} instead of`;
  return [
    {
      summary: `${name} ${route} ${primary}`,
      advice: ({ cluster }) => ({
        evidence: [`the router on ${router} reports this about ${address}`],
        fix: `If this lasts, read the log of the router on ${router}.`,
        commands: [ctl('routing', 'status', cluster)],
      }),
    },
  ];
}

function offline(proxy: ProxyStatus): Symptom {
  const { router, address } = proxy;
  return {
    summary: `${proxyName(proxy)} is no longer being updated`,
    advice: (evidence) => ({
      evidence: [`the router on ${router} has stopped reporting about ${address}`],
      fix: `Start the agent or the router on ${router}. If that proxy is gone for good, forget it.`,
      commands: [
        ...startCommands('router', proxy, evidence),
        ctl('routing', 'status', evidence.cluster),
        ctl('routing', 'forget', router, evidence.cluster),
      ],
    }),
  };
}

function queue(proxy: ProxyStatus, waitMaxMs: number): readonly Symptom[] {
  const { waiting = 0, longestWaitSeconds: seconds = 0 } = proxy;
  if (waiting === 0 || 1000 * seconds < waitMaxMs) return [];
  return [
    {
      summary: `${waiting} ${waiting === 1 ? 'client waits' : 'clients wait'} in ${proxyName(proxy)}, for up to ${durationText(1000 * seconds)}`,
      advice: ({ cluster }) => ({
        evidence: [`kornak.alerts.pool_wait is ${durationText(waitMaxMs)}`],
        fix: 'End the slow or idle transactions that occupy the pool. If there are none, check that PgBouncer is not paused and can log in, or raise default_pool_size.',
        commands: [ctl('sessions', cluster)],
      }),
    },
  ];
}
