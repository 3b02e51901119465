// Every member's agent and PostgreSQL are up.
import { lateText } from '../../../client/time-limits.ts';
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import { sizeText } from '../../../core/model/units.ts';
import {
  assessed,
  type Assessment,
  type Conditions,
  eachMember,
  eachServer,
  eachState,
  type Fix,
  type Symptom,
  type Symptoms,
} from '../condition.ts';
import { agentUnit, ctl, logsCommand, sentence, slowFix, startUnit } from '../fixes.ts';
import {
  frozenLeader,
  isPaused,
  isSilent,
  isUp,
  leaderOf,
  memberIn,
  type MemberSnapshot,
  type Snapshot,
} from '../snapshot.ts';
import { isBeingCreated, type MemberState, topologyOf } from '../topology.ts';
import { concernText, whyUnfit } from '../../../core/model/fitness.ts';
import { lacksSpace } from '../../../core/model/healing.ts';
import { fencedFix, fencedNames } from './lost-machines.ts';

const START_AGENT =
  'start its agent if that is not running, or run "kornakctl alerts forget MEMBER" if it was removed on purpose';

export const MEMBER_CONDITIONS = {
  primary_unhealthy: {
    title: 'primary unhealthy',
    severity: 'critical',
    about: 'member',
    ids: ['postgres-down'],
    hint: 'if that host lacks processes or memory, raise the limit or reduce the connections; otherwise check its disks, and switch over if it has not failed over by itself',
    hurtsClients: true,
    heldWith: 'no_primary',
    detect: eachState(({ name, state }, snapshot) => {
      if (snapshot.view === undefined) return undefined;
      if (!isUp(state) || name !== leaderOf(snapshot) || frozenLeader(snapshot.view) !== undefined) return [];
      const fault = faultOf(name, snapshot);
      if (fault === undefined) return exhaustedMachine(name, snapshot);
      return [serverSymptom(name, `is unhealthy: ${fault}`, snapshot)];
    }),
  },
  member_down: {
    title: 'member down',
    severity: 'warning',
    about: 'member',
    ids: ['member-missing', 'member-unreachable', 'postgres-down'],
    hint: START_AGENT,
    detect: membersDown,
  },
  member_starting: {
    title: 'member being created',
    severity: 'warning',
    about: 'member',
    ids: ['postgres-down'],
    quiet: 'advice',
    hint: 'wait for it to finish',
    detect: eachMember(({ name, status }, snapshot) =>
      status && isBeingCreated(status.state)
        ? [serverSymptom(name, `is not running yet (state: ${status.state})`, snapshot)]
        : [],
    ),
  },
  monitoring_refused: {
    title: 'PostgreSQL refuses monitoring',
    severity: 'warning',
    about: 'member',
    ids: ['postgres-down'],
    heldWith: 'member_down',
    hint: 'run "kornakctl logs" to see why the superuser cannot log in',
    detect: eachServer((own, _, snapshot) => {
      const { member, postgres, postgres_error: error, postgres_timeout_ms: limitMs, is_full: isFull } = own;
      if (postgres !== null) return [];
      // The state can be newer than the reading, which says nothing about a server that has started since.
      if (own.was_down === true) return undefined;
      const isRefused = limitMs === undefined && isFull !== true && isUp(stateOf(member, snapshot));
      return isRefused ? [serverSymptom(member, `refuses queries: ${error ?? 'no answer'}`, snapshot)] : undefined;
    }),
  },
  postgres_slow: {
    title: 'PostgreSQL slow',
    severity: 'warning',
    about: 'member',
    hint: 'check the load of that host, and run "kornakctl sessions"',
    hurtsClients: true,
    detect: eachMember(serverSlow),
  },
} satisfies Conditions;

/** The alerts can wait for the key of a silent agent to expire, which rules out that it is only slow or out of their reach. */
function membersDown(snapshot: Snapshot): readonly Assessment[] {
  const { missing, members } = topologyOf(snapshot);
  const silent = snapshot.members.filter(
    (it) =>
      snapshot.history === undefined &&
      isSilent(it) &&
      !missing.some((name) => slotNameOf(name) === slotNameOf(it.name)),
  );
  return [
    ...missing.flatMap((name) => assessed(name, [expired(name, snapshot)])),
    ...silent.flatMap((member) => assessed(member.name, [silentAgent(member, snapshot)])),
    ...members
      .filter(({ name }) => !silent.some((each) => each.name === name))
      .flatMap((member) =>
        assessed(
          member.name,
          serverDown(member, snapshot)?.map((it) => ({ ...it, ...stoppedFix(member, snapshot) })),
        ),
      ),
  ];
}

/** The state is "stopped" during crash recovery and a rewind, and also after the agent has exited. Only the agent's answer shows which. */
function stoppedFix({ name, state, cause }: MemberState, snapshot: Snapshot): Fix {
  const { runningAgents, cluster } = snapshot;
  // Doctor has the agent's own explanation.
  if (runningAgents === undefined) return {};
  if (!runningAgents.includes(name) || state === 'stopping') return { fix: sentence(START_AGENT), commands: [] };
  if (isUp(state) || state.endsWith('failed') || lacksSpace(cause)) return {};
  if (isPaused(snapshot) && state === 'stopped') return pausedFix(cluster);
  return {
    fix: 'Its agent is running, so do not start PostgreSQL by hand. Look at the progress of its recovery, or at what it waits for.',
    commands: [ctl('list', cluster)],
  };
}

function pausedFix(cluster: string): Fix {
  return {
    fix: 'The agent does not start PostgreSQL in maintenance mode. End maintenance mode when your work is done.',
    commands: [ctl('resume', cluster)],
  };
}

function expired(name: string, snapshot: Snapshot): Symptom {
  const slot = memberIn(snapshot, leaderOf(snapshot))?.facts?.postgres?.slots.find(
    (it) => it.name === slotNameOf(name),
  );
  const forget = snapshot.roster
    ? `run "${ctl('alerts', 'forget', name, '--cluster', snapshot.cluster)}"`
    : 'this clears when member_slots_ttl has passed';
  const otherwise =
    snapshot.isFromSetup === true
      ? 'If the machine is lost, reinstall it or replace it in the cluster file, and run "kornakctl setup apply cluster.yml".'
      : `If it was removed on purpose, ${forget}.`;
  return {
    summary: `${name} is no longer registered in etcd`,
    evidence: [
      'its key has expired, so its machine or agent is stopped, or cannot reach etcd',
      ...(slot ? [`its replication slot retains ${sizeText(slot.retained_bytes ?? 0)} of WAL on the leader`] : []),
    ],
    fix: `Start the machine of ${name}, or the agent on it. ${otherwise}`,
    commands: [startUnit(agentUnit(snapshot))],
    ...(fencedNames(snapshot).includes(name) && fencedFix(fencedNames(snapshot))),
  };
}

export function silentAgent({ name, key, why = '', isLate }: MemberSnapshot, snapshot: Snapshot): Symptom {
  const isTls = /certificate|TLS|SSL/i.test(why);
  const agent = `the agent of ${name === leaderOf(snapshot) ? 'leader' : 'member'} ${name}`;
  const base = {
    id: 'member-unreachable',
    topic: `agent ${name}`,
    evidence: [`${key?.apiUrl ?? 'no api_url'}: ${why}`],
  };
  if (isLate === true)
    return { ...base, summary: `${agent} ${why}, and may only be slow`, ...slowFix(name, snapshot.cluster) };
  return {
    ...base,
    summary: `${agent} does not answer${isTls ? `: ${why}` : ''}`,
    fix: isTls
      ? `Check the certificate of the REST API on ${name}, and ctl.cacert and ctl.certfile on this machine.`
      : `Check that the host of ${name} is up and that its REST API port is open to this machine. If the agent is not running, start it there.`,
    commands: [startUnit(agentUnit(snapshot))],
  };
}

/** What the member's own health check has confirmed. */
function faultOf(member: string, snapshot: Snapshot): string | undefined {
  return whyUnfit(memberIn(snapshot, member)?.key);
}

/** The agent does not replace a primary for this fault, so the operator must decide. */
function exhaustedMachine(name: string, snapshot: Snapshot): readonly Symptom[] {
  const fault = concernText(memberIn(snapshot, name)?.key, 'machine');
  if (fault === undefined) return [];
  return [
    {
      ...serverSymptom(name, `is unhealthy: ${fault}`, snapshot),
      fix: 'Raise the limit that the error points to, or reduce the connections. Switch over only if the other machines would not reach the same limit.',
      commands: [ctl('switchover', snapshot.cluster)],
    },
  ];
}

function stateOf(member: string, snapshot: Snapshot): string | undefined {
  return topologyOf(snapshot).members.find(({ name }) => name === member)?.state;
}

/** A full disk has its own alert. */
function serverDown({ name, state, cause }: MemberState, snapshot: Snapshot): Symptoms {
  if (!isUp(state) && lacksSpace(cause))
    return [
      {
        ...serverSymptom(name, 'is not running; its repair waits for disk space', snapshot),
        fix: sentence(cause ?? ''),
      },
    ];
  const fault = faultOf(name, snapshot);
  if (fault !== undefined && fault !== 'full' && isUp(state))
    return [serverSymptom(name, `is unhealthy: ${fault}`, snapshot)];
  if (state === 'running' || isBeingCreated(state)) return snapshot.view && [];
  return state === 'unknown' ? undefined : [serverSymptom(name, `is not running; its state is "${state}"`, snapshot)];
}

function serverSymptom(name: string, problem: string, snapshot: Snapshot): Symptom {
  const member = memberIn(snapshot, name) ?? { name };
  const { explanation, facts } = member;
  return {
    id: 'postgres-down',
    topic: `server ${name}`,
    causes: [
      `wal_at_risk/${name}`,
      `volume_missing/${name}`,
      ...(faultOf(name, snapshot) === 'full' ? [`disk_full/${name}`] : []),
    ],
    summary: `PostgreSQL on ${name} ${problem}`,
    evidence: [explanation?.repair?.why ?? explanation?.why, facts?.postgres_error].filter(
      (it) => typeof it === 'string',
    ),
    ...serverFix(member, snapshot.cluster),
  };
}

function serverFix({ name, status, explanation }: MemberSnapshot, cluster: string): Fix {
  if (status?.isPaused === true && status.state === 'stopped') return pausedFix(cluster);
  const hint = explanation?.hint ?? 'unless it is being restarted or cloned, find the cause in its log';
  return { fix: sentence(hint), commands: [logsCommand(cluster, name)] };
}

/** Without this, a server that is too busy to be examined would raise no alert at all. */
function serverSlow(member: MemberSnapshot, snapshot: Snapshot): Symptoms {
  const { name, facts } = member;
  if (facts?.workload !== undefined && facts.is_workload_stale !== true) return [];
  const problem = slownessOf(member);
  if (problem === undefined || !isUp(stateOf(name, snapshot)) || (faultOf(name, snapshot) ?? 'full') !== 'full')
    return undefined;
  return [
    {
      summary: `PostgreSQL on ${name} ${problem}`,
      evidence: ['it is running, and its agent has not reported it as hung'],
      fix: `Check the load of ${name}, and look for sessions that use it up or block others.`,
      commands: [ctl('sessions', snapshot.cluster, '--member', name)],
    },
  ];
}

function slownessOf({ status, facts, isOlder }: MemberSnapshot): string | undefined {
  if (facts === undefined)
    return status?.state === 'unknown' && isOlder === true ? 'did not answer its agent in time' : undefined;
  const { postgres_timeout_ms: limitMs, query_errors: [error] = [] } = facts;
  return limitMs === undefined ? error && `did not answer a query about its ${error}` : lateText(limitMs);
}
