// The cluster has exactly one primary.
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { multiplePrimariesAdvice, noPrimaryAdvice } from '../../monitor/doctor/checks/leadership.ts';
import { frozenLeader, primariesOf, type Probe } from '../probe.ts';
import { type Conditions, type Symptoms, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';
import { listText } from './wording.ts';
import { isDemotedForSwitch } from '../../../core/model/cluster-switch.ts';

export const PRIMARY_CONDITIONS = {
  no_primary: {
    title: 'no primary',
    severity: 'critical',
    about: 'cluster',
    hint: 'run "kornakctl list" to see what prevents a failover',
    detect: wholeCluster((facts) => demotedPrimary(facts) ?? frozenPrimary(facts) ?? noPrimary(facts)),
  },
  multiple_primaries: {
    title: 'more than one primary',
    severity: 'critical',
    about: 'cluster',
    hint: 'keep clients away from the member without the leader lock, then run "kornakctl doctor"',
    isNeverHeld: true,
    detect: wholeCluster(multiplePrimaries),
  },
} satisfies Conditions;

/** A member whose agent does not answer may still accept writes, so the alert is not resolved meanwhile. */
function multiplePrimaries({ probes, unmanagedPrimaries = [] }: Facts): Symptoms {
  if (probes === undefined) return undefined;
  const answered = probes.filter(({ isReachable }) => isReachable).map(({ name }) => name);
  const unmanaged = new Map(
    unmanagedPrimaries
      .filter(({ member }) => !answered.includes(member))
      .map(({ member, address }) => [member, address]),
  );
  const names = [...primariesOf(probes), ...unmanaged.keys()].toSorted();
  if (names.length < 2) return answered.length === probes.length ? [] : undefined;
  const leaders = probes.filter(({ isPrimary }) => isPrimary).map(({ name }) => name);
  const lock = leaders.length === 1 ? `; ${leaders[0]} holds the leader lock` : '';
  return [
    {
      summary: `${names.join(' and ')} run as primaries${lock}`,
      advice: (evidence) => multiplePrimariesAdvice(names, unmanaged, evidence),
    },
  ];
}

/** The standby leader would otherwise count as the primary, although both clusters may be read-only. */
function demotedPrimary({ view }: Facts): Symptoms {
  if (!isDemotedForSwitch(view)) return undefined;
  return [
    {
      summary:
        'no member accepts writes: a switchover to another cluster is not finished; run "kornakctl operations show"',
    },
  ];
}

function frozenPrimary({ view }: Facts): Symptoms {
  const reason = frozenLeader(view);
  return reason === undefined
    ? undefined
    : [{ summary: `no member accepts writes: ${reason}`, advice: noPrimaryAdvice }];
}

/** An agent's timeout proves nothing by itself. Its PostgreSQL decides, or else whether the replicas still stream. */
function mayBeSlow(probes: readonly Probe[], view: ClusterView | undefined): boolean {
  const late = probes.filter(({ isLate, doesServerAnswer }) => isLate === true && doesServerAnswer !== false);
  const replicas = probes.filter(({ isReachable }) => isReachable);
  if (view === undefined) return late.length > 0 && replicas.every(({ isStreaming }) => isStreaming);
  const isFollowed = replicas.length === 0 || replicas.some(({ isStreaming }) => isStreaming);
  return late.some(({ name, doesServerAnswer }) => name === view.leader?.name && (doesServerAnswer ?? isFollowed));
}

function noPrimary(facts: Facts): Symptoms {
  const { probes, view } = facts;
  if (probes === undefined) return undefined;
  if (probes.some(({ isPrimary }) => isPrimary) || (view && runsWithoutAgent(probes, view))) return [];
  const reason = view && whyNoPrimary(view)?.reason;
  if (reason === undefined) {
    if (isRenewingLock(facts)) return [];
    if (facts.mayMissPrimary === true || mayBeSlow(probes, view)) return undefined;
  }
  return [{ summary: outageText(probes, view, reason), advice: noPrimaryAdvice }];
}

function outageText(probes: readonly Probe[], view: ClusterView | undefined, reason: string | undefined): string {
  const members = probes.map(
    ({ name, isReachable, isLate, detail }) => `${name}: ${isReachable || isLate === true ? detail : 'unreachable'}`,
  );
  const seen = `no member accepts writes (${listText(members) ?? 'no member is known'})`;
  if (view === undefined) return `${seen}, and etcd is unreachable`;
  return reason === undefined ? seen : `${seen}: ${reason}`;
}

/** etcd removes a key a little after its lease has ended. */
const EXPIRY_MARGIN_MS = 5_000;

/** Only the leader's REST API is out of reach. */
function isRenewingLock({ view, leaderSilentMs = 0 }: Facts): boolean {
  return leaderSilentMs > (view?.config.value?.ttlMs ?? Infinity) + EXPIRY_MARGIN_MS;
}

/** In maintenance mode, PostgreSQL keeps running after its agent has stopped. Its replicas then still stream. */
function runsWithoutAgent(probes: readonly Probe[], { config, unguarded }: ClusterView): boolean {
  const replicas = probes.filter(({ isReachable }) => isReachable);
  const isAgentMissing = replicas.length < probes.length || unguarded.length > 0;
  const areStreaming = replicas.length > 0 && replicas.every(({ isStreaming }) => isStreaming);
  return config.value?.paused === true && isAgentMissing && areStreaming;
}
