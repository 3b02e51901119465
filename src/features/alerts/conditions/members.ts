// Every member is up, and every replica streams, keeps up, and protects commits as configured.
import { flagOf } from '../../../core/model/tags.ts';
import { sizeText } from '../../../core/model/units.ts';
import { missingAdvice, serverAdvice } from '../../monitor/doctor/checks/leadership.ts';
import { brokenAdvice, lagAdvice, synchronousAdvice } from '../../monitor/doctor/checks/replication.ts';
import { isBeingCreated, type MemberState } from '../topology.ts';
import { assessed, type Assessment, type Conditions, type Symptoms, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';

export const MEMBER_CONDITIONS = {
  member_down: {
    title: 'member down',
    severity: 'warning',
    about: 'member',
    hint: 'start the member, or run "kornakctl alerts forget MEMBER" if it was removed on purpose',
    detect: membersDown,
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

function membersDown({ topology }: Facts): readonly Assessment[] {
  const { missing = [], members = [] } = topology ?? {};
  return [
    ...missing.flatMap((name) =>
      assessed(name, [
        { summary: `${name} is no longer registered in etcd`, advice: (evidence) => missingAdvice(name, evidence) },
      ]),
    ),
    ...members.flatMap((member) => assessed(member.name, serverDown(member))),
  ];
}

function serverDown({ name, state }: MemberState): Symptoms {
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
