// What the client probe has found. It reports a failure only after that has lasted.
import { needsReindex } from '../../../core/model/fitness.ts';
import { PROBE_ERRORS } from '../../../errors/features/probe.ts';
import {
  blockingEndpoints,
  endpointName,
  type EndpointStatus,
  failuresOf,
  failureText,
  type ProbeStatus,
  type SharedFailure,
  VIRTUAL_IP,
} from '../../probe/status.ts';
import { isFull } from '../../routing/crowding.ts';
import { runningPrimary } from '../../routing/members.ts';
import { type Condition, type Conditions, lostMachine, type Symptom, wholeCluster } from '../condition.ts';
import { bySetup, ctl, sentence } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import { membersAt } from '../topology.ts';

const SETUP_FIXES: Readonly<Record<string, string>> = {
  [PROBE_ERRORS.poolerFailed.code]:
    'Apply the cluster file, which starts PgBouncer and repairs its files and its lookup role.',
  [PROBE_ERRORS.proxyFailed.code]: 'Apply the cluster file, which starts HAProxy and repairs its files.',
  [PROBE_ERRORS.rejected.code]:
    'Check that postgresql.pg_hba in the cluster file admits that address, and apply the file.',
};

const CAUSES: Readonly<Record<string, readonly string[]>> = {
  standby: ['commits_blocked/'],
  haproxy: ['proxy_failing/', 'proxy_full/'],
  pgbouncer: ['proxy_failing/', 'proxy_full/'],
};

export const CLIENT_PROBE_CONDITIONS = {
  writes_failing: {
    title: 'clients cannot write',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl probe", which names the hop that fails',
    hurtsClients: true,
    heldWith: 'no_primary',
    delay: 'short',
    detect: ofResults(({ commit_failure: failure }, blocking, snapshot) =>
      failuresOf({ endpoints: blocking, commit: { failure } })
        .filter((each) => each.failure.hop !== 'probe')
        .map((each) => symptomOf(each, snapshot)),
    ),
  },
  endpoint_failing: {
    title: 'endpoint failing',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl probe", which names the hop that fails',
    heldWith: 'proxy_failing',
    detect: ofResults(({ endpoints }, blocking, snapshot) => {
      const others = endpoints.filter(
        (each) =>
          each.state === 'failing' && !isUntested(each) && !blocking.includes(each) && !isReportedFull(each, snapshot),
      );
      return [...new Set(others.map(({ host }) => host))].flatMap((host) =>
        failuresOf({ endpoints: others.filter((each) => each.host === host) }).map((each) => ({
          ...symptomOf(each, snapshot, ['writes_failing/']),
          machine: [host, ...membersAt(`tcp://${host}`, snapshot)],
        })),
      );
    }),
  },
  probe_incomplete: {
    title: 'client probe incomplete',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'run "kornakctl probe --repair"',
    detect: wholeCluster((snapshot) => {
      const { clientProbe: status, cluster } = snapshot;
      if (status === undefined || status === 'off' || !isServing(snapshot)) return [];
      if (status.prober === null)
        return [{ summary: 'no member runs the client probe', commands: [ctl('probe', cluster, '--repair')] }];
      const failure = status.commit_failure?.hop === 'probe' ? status.commit_failure : undefined;
      return failuresOf({ endpoints: status.endpoints.filter(isUntested), commit: { failure } }).map((each) => ({
        ...symptomOf(each, snapshot),
        summary: `the client probe has not succeeded: ${failureText(each)}`,
      }));
    }),
  },
} satisfies Conditions;

function isUntested({ state, failure }: EndpointStatus): boolean {
  return state === 'new' || failure?.hop === 'probe';
}

/** `proxy_full` says more about it. */
function isReportedFull({ failure }: EndpointStatus, { routing }: Snapshot): boolean {
  const isRefused = failure?.code === PROBE_ERRORS.poolerFull.code;
  return isRefused && routing?.proxies.some((proxy) => proxy.kind === 'pgbouncer' && isFull(proxy)) === true;
}

function isStandbyCluster({ view }: Snapshot): boolean {
  return view?.config.value?.standbyCluster !== undefined;
}

/** Without a primary, `no_primary` says all there is to say. */
function isServing(snapshot: Snapshot): boolean {
  const { view } = snapshot;
  return view?.leader !== undefined && (isStandbyCluster(snapshot) || runningPrimary(view) !== undefined);
}

function ofResults(
  find: (status: ProbeStatus, blocking: readonly EndpointStatus[], snapshot: Snapshot) => readonly Symptom[],
): Condition['detect'] {
  return wholeCluster((snapshot) => {
    const status = snapshot.clientProbe;
    if (status === 'off') return [];
    if (status === undefined || status.endpoints.length === 0 || !isServing(snapshot)) return undefined;
    return find(status, isStandbyCluster(snapshot) ? [] : blockingEndpoints(status.endpoints), snapshot);
  });
}

/** A primary that rebuilds its indexes rejects the probe too. */
function closedPrimary({ view }: Snapshot): readonly string[] {
  const leader = view?.members.find(({ name }) => name === view.leader?.name);
  return leader !== undefined && needsReindex(leader.data) ? [`primary_incompatible/${leader.name}`] : [];
}

function symptomOf(shared: SharedFailure, snapshot: Snapshot, moreCauses: readonly string[] = []): Symptom {
  const { failure, endpoints } = shared;
  const { clientProbe, cluster } = snapshot;
  const hosts = [...new Set(endpoints.map(({ host }) => host))];
  const setupFix = SETUP_FIXES[failure.code];
  const prober = clientProbe === 'off' ? undefined : clientProbe?.prober;
  return {
    summary: failureText(shared),
    evidence: [
      `${failure.code}, from the client probe on ${prober}`,
      ...endpoints.map((each) => `${endpointName(each)} fails`),
    ],
    causes: [
      ...(hosts.join() === VIRTUAL_IP ? ['virtual_ip_down/'] : lostMachine(hosts, snapshot)),
      ...closedPrimary(snapshot),
      ...(CAUSES[failure.hop] ?? []),
      ...moreCauses,
    ],
    fix: sentence(failure.hint),
    commands: [ctl('probe', cluster)],
    ...(setupFix !== undefined && bySetup(snapshot, setupFix)),
  };
}
