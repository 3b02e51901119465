// Every member is up, and every replica streams, keeps up, and protects commits as configured.
import type { UnfitKind } from '../../../core/model/health.ts';
import { flagOf } from '../../../core/model/tags.ts';
import { sizeText } from '../../../core/model/units.ts';
import { missingAdvice, serverAdvice, slowServerAdvice } from '../../monitor/doctor/checks/leadership.ts';
import { brokenAdvice, lagAdvice, synchronousAdvice } from '../../monitor/doctor/checks/replication.ts';
import type { MemberFacts } from '../../monitor/facts/member-facts.ts';
import { lateText } from '../../monitor/time-limits.ts';
import { isBeingCreated, type MemberState } from '../topology.ts';
import { assessed, type Assessment, type Conditions, eachMember, type Symptoms, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';

export const MEMBER_CONDITIONS = {
  member_down: {
    title: 'member down',
    severity: 'warning',
    about: 'member',
    hint: 'start the member, or run "kornakctl alerts forget MEMBER" if it was removed on purpose',
    detect: membersDown,
  },
  postgres_slow: {
    title: 'PostgreSQL slow',
    severity: 'warning',
    about: 'member',
    hint: 'check the load of that host, and run "kornakctl sessions"',
    detect: eachMember((own, _, facts) => serverSlow(own, facts)),
  },
  sync_degraded: {
    title: 'synchronous replication degraded',
    severity: 'warning',
    about: 'cluster',
    hint: 'run "kornakctl list", and bring back the missing replicas',
    detect: wholeCluster(syncDegraded),
  },
  replica_lagging: {
    title: 'replica lagging',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats replication" and "kornakctl doctor"',
    detect: (facts) => (facts.topology?.members ?? []).flatMap((each) => assessed(each.name, lagging(each, facts))),
  },
} satisfies Conditions;

function membersDown(facts: Facts): readonly Assessment[] {
  const { missing = [], members = [] } = facts.topology ?? {};
  return [
    ...missing.flatMap((name) =>
      assessed(name, [
        { summary: `${name} is no longer registered in etcd`, advice: (evidence) => missingAdvice(name, evidence) },
      ]),
    ),
    ...members.flatMap((member) => assessed(member.name, serverDown(member, facts))),
  ];
}

/** What the member's own health check has confirmed. A full disk has its own alert. */
function faultOf(member: string, { view }: Facts): UnfitKind | undefined {
  const unfit = view?.members.find(({ name }) => name === member)?.data.kornak?.unfit;
  return unfit === 'full' ? undefined : unfit;
}

function isUp(state: string | undefined): boolean {
  return state === 'running' || state === 'unknown';
}

/** Without this, a server that is too busy to be examined would raise no alert at all. */
function serverSlow(own: MemberFacts, facts: Facts): Symptoms {
  const { member, workload, postgres_timeout_ms: limitMs, query_errors: [error] = [] } = own;
  if (workload !== undefined && own.is_workload_stale !== true) return [];
  const state = facts.topology?.members.find(({ name }) => name === member)?.state;
  if (!isUp(state) || faultOf(member, facts) !== undefined || (limitMs ?? error) === undefined) return undefined;
  const problem = limitMs === undefined ? `did not answer a query about its ${error}` : lateText(limitMs);
  return [
    { summary: `PostgreSQL on ${member} ${problem}`, advice: ({ cluster }) => slowServerAdvice(member, cluster) },
  ];
}

function serverDown({ name, state }: MemberState, facts: Facts): Symptoms {
  const fault = faultOf(name, facts);
  if (fault !== undefined && isUp(state))
    return [
      { summary: `PostgreSQL on ${name} is unhealthy: ${fault}`, advice: (evidence) => serverAdvice(name, evidence) },
    ];
  if (state === 'running' || isBeingCreated(state)) return [];
  // The server runs, but has not answered its agent in time.
  if (state === 'unknown') return undefined;
  const summary = `PostgreSQL on ${name} is not running; its state is "${state}"`;
  return [{ summary, advice: (evidence) => serverAdvice(name, evidence) }];
}

function lagging(member: MemberState, facts: Facts): Symptoms {
  const { name, state, isStreaming, cause, lagBytes } = member;
  const leader = facts.topology?.leader;
  if (!shouldStream(member, facts)) return [];
  if (leader === undefined || state !== 'running') return undefined;
  if (isStreaming === false) {
    const summary = `${name} is not streaming WAL${cause === undefined ? '' : `: ${cause}`}`;
    return [{ summary, advice: (evidence) => brokenAdvice(member, evidence) }];
  }
  if (leader === name) return [];
  if (lagBytes === undefined) return undefined;
  const bytesMax = facts.limits(name).replicaLagBytes;
  if (lagBytes <= bytesMax) return [];
  const summary = `${name} is ${sizeText(lagBytes)} behind ${leader} (threshold ${sizeText(bytesMax)})`;
  return [{ summary, advice: (evidence) => lagAdvice(name, lagBytes, evidence) }];
}

/** A standby leader without a `host` gets its WAL only from an archive, as a member that is tagged `nostream` does. */
function shouldStream({ name, role, tags }: MemberState, { topology, view }: Facts): boolean {
  if (flagOf(tags?.['nostream']) === true || role === 'primary') return false;
  if (topology?.leader !== name) return true;
  return role === 'standby_leader' && view?.config.value?.standbyCluster?.host !== undefined;
}

function syncDegraded({ view, topology }: Facts): Symptoms {
  const config = view?.config.value;
  if (config === undefined || topology === undefined) return undefined;
  const { synchronousMode, synchronousNodeCount: wanted, synchronousModeStrict: isStrict } = config;
  const { leader, synchronousCount: count } = topology;
  if (synchronousMode === 'off') return [];
  if (leader === undefined || count === undefined) return undefined;
  if (count >= wanted) return [];
  const effect = isStrict ? 'commits are blocked' : 'commits are stored only on the primary';
  const summary = `${leader} has ${count} of ${wanted} synchronous standbys${count === 0 ? `; ${effect}` : ''}`;
  return [{ summary, advice: (evidence) => synchronousAdvice(wanted, isStrict, evidence) }];
}
