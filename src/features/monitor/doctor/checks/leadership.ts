// Exactly one primary, and members that can replace it.
import { whyNoPrimary } from '../../../../core/explain/no-primary.ts';
import { slotNameOf } from '../../../../core/layout/slot-name.ts';
import { sizeText } from '../../../../core/model/units.ts';
import { isBeingCreated } from '../../../alerts/topology.ts';
import { type Evidence, isPrimary, type MemberEvidence, memberIn, runningLeader } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Advice, agentUnit, type Check, ctl, logsCommand, sentence, slowFix, startUnit } from './check.ts';

function isPaused({ view, members }: Evidence): boolean {
  return view?.config.value?.paused ?? members.some(({ status }) => status?.isPaused);
}

/** `unmanaged` has the addresses of the primaries whose agent does not answer. */
export function multiplePrimariesAdvice(
  names: readonly string[],
  unmanaged: ReadonlyMap<string, string>,
  evidence: Evidence,
): Advice {
  const { cluster, leader } = evidence;
  const managed = evidence.members.filter(isPrimary);
  const extra = names.filter((name) => name !== leader);
  const lock = (name: string): string => (name === leader ? 'holds the leader lock' : 'does not hold the leader lock');
  const needsResume = isPaused(evidence);
  const steps = [
    leader !== undefined && names.includes(leader)
      ? `Keep clients away from ${extra.join(' and ')}.`
      : 'Decide which member has the data to keep.',
    'Commits that exist only on a member without the lock are removed when it rejoins, so export any that you need first.',
    ...(unmanaged.size > 0
      ? [`Then start the agent on ${[...unmanaged.keys()].join(' and ')}, or stop PostgreSQL there.`]
      : []),
    needsResume
      ? 'End maintenance mode, so that the agents demote the extra primary.'
      : 'A running agent demotes the extra primary by itself.',
  ];
  return {
    summary: `${names.length} members accept writes: ${names.join(', ')}`,
    evidence: [
      ...managed.map(
        ({ name, status }) => `${name} is a primary on timeline ${status?.timeline ?? '?'} and ${lock(name)}`,
      ),
      ...[...unmanaged].map(
        ([name, address]) => `${name} is a primary at ${address}, ${lock(name)}, and its agent does not answer`,
      ),
    ],
    fix: steps.join(' '),
    commands: [
      ...(unmanaged.size > 0 ? [startUnit(agentUnit(evidence))] : []),
      ...(needsResume ? [ctl('resume', cluster)] : []),
      ctl('divergence', 'list', cluster),
    ],
  };
}

export function noPrimaryAdvice({ cluster, view, members, leader }: Evidence): Advice {
  const outage = view && whyNoPrimary(view);
  const hint =
    outage?.hint ??
    (view === undefined
      ? 'restore etcd first, because no leader can be elected without it'
      : `read the log of ${leader ?? 'the members'}`);
  return {
    summary: `the cluster has no primary${outage === undefined ? '' : `: ${outage.reason}`}`,
    evidence: members.map(({ name, status, explanation }) =>
      status === undefined
        ? `${name} does not answer`
        : `${name} is ${status.state} (${status.role})${explanation ? `: ${explanation.why}` : ''}`,
    ),
    fix: sentence(hint),
    // The commands in the hint are a choice for the operator, and some can lose data.
    commands: [ctl('explain', cluster)],
  };
}

function unreachableMember({ name, key, error, isLate }: MemberEvidence, evidence: Evidence): Finding {
  const { cluster, leader, view } = evidence;
  const agent = `the agent of ${name === leader ? 'leader' : 'member'} ${name}`;
  const finding = { id: 'member-unreachable', member: name, evidence: [`${key.apiUrl ?? 'no api_url'}: ${error}`] };
  if (isLate === true)
    return {
      ...finding,
      severity: 'warning',
      summary: `${agent} ${error}`,
      evidence: [...finding.evidence, ...(view === undefined ? [] : ['its key in etcd has not expired'])],
      ...slowFix(name, cluster),
    };
  return {
    ...finding,
    severity: name === leader ? 'critical' : 'warning',
    summary: `${agent} does not answer`,
    fix: /certificate|TLS|SSL/i.test(error ?? '')
      ? `Check the certificate of the REST API on ${name}, and ctl.cacert and ctl.certfile on this machine.`
      : `Check that the host of ${name} is up and that its REST API port is open to this machine. If the agent is not running, start it there.`,
    commands: [startUnit(agentUnit(evidence))],
  };
}

const unreachableMembers: Check = (evidence) =>
  evidence.members.filter(({ status }) => status === undefined).map((member) => unreachableMember(member, evidence));

/** A member's key expires soon after its agent stops, but the cluster keeps its slot for member_slots_ttl. */
export function missingMembers({ view }: Evidence): readonly string[] {
  if (view === undefined) return [];
  const present = new Set(view.members.map(({ name }) => slotNameOf(name)));
  const names = [
    ...view.sync.value.voters,
    view.sync.value.leader,
    view.term.value?.name,
    ...Object.keys(view.failsafe.value ?? {}),
  ];
  return view.status.retainSlots
    .filter((slot) => !present.has(slot))
    .map((slot) => names.find((name) => name !== undefined && slotNameOf(name) === slot) ?? slot);
}

export function missingAdvice(name: string, evidence: Evidence): Advice {
  const slot = runningLeader(evidence)?.inspection?.facts.postgres?.slots.find(
    (each) => each.name === slotNameOf(name),
  );
  return {
    id: 'member-missing',
    evidence: [
      'its key in etcd has expired, so its agent is stopped or cannot reach etcd',
      ...(slot === undefined
        ? []
        : [`its replication slot retains ${sizeText(slot.retained_bytes ?? 0)} of WAL on the leader`]),
    ],
    fix: `Start the agent on ${name}. If the member was removed on purpose, this clears when member_slots_ttl has passed.`,
    commands: [startUnit(agentUnit(evidence))],
  };
}

/** Wider than the condition `member_down`. */
function conditionOf({ key, status, inspection }: MemberEvidence): string | undefined {
  if (status === undefined) return undefined;
  if (isBeingCreated(status.state)) return `is not running yet (state: ${status.state})`;
  if (status.state !== 'running' && status.state !== 'unknown') return undefined;
  if (key.kornak?.unfit !== undefined) return `is unhealthy: ${key.kornak.unfit}`;
  const facts = inspection?.facts;
  return facts?.postgres === null && facts.postgres_timeout_ms === undefined ? 'does not answer queries' : undefined;
}

export function slowServerAdvice(name: string, cluster: string): Omit<Finding, 'summary'> {
  return {
    id: 'postgres-slow',
    severity: 'warning',
    member: name,
    evidence: ['it is running, and its agent has not reported it as hung'],
    fix: `Check the load of ${name}, and look for sessions that use it up or block others.`,
    commands: [ctl('sessions', cluster, '--member', name)],
  };
}

/** The condition `postgres_slow` covers a timeout of the inspection. */
function slowServer({ name, status, inspection }: MemberEvidence, cluster: string): readonly Finding[] {
  if (status?.state !== 'unknown' || inspection?.facts.postgres_timeout_ms !== undefined) return [];
  return [{ ...slowServerAdvice(name, cluster), summary: `PostgreSQL on ${name} did not answer its agent in time` }];
}

function serverFix({ name, status, explanation }: MemberEvidence, cluster: string): Pick<Finding, 'fix' | 'commands'> {
  if (status?.isPaused === true && status.state === 'stopped')
    return {
      fix: 'The agent does not start PostgreSQL in maintenance mode. End maintenance mode when your work is done.',
      commands: [ctl('resume', cluster)],
    };
  const hint = explanation?.hint ?? 'unless it is being restarted or cloned, find the cause in its log';
  return { fix: sentence(hint), commands: [logsCommand(cluster, name)] };
}

function serverFinding(member: MemberEvidence, { cluster, leader }: Evidence): Omit<Finding, 'summary'> {
  const { name, status, explanation, inspection } = member;
  const details = [explanation?.repair?.why ?? explanation?.why, inspection?.facts.postgres_error];
  return {
    id: 'postgres-down',
    severity: name === leader ? 'critical' : 'warning',
    member: name,
    evidence: [`its agent reports the role ${status?.role}`, ...details.filter((text) => typeof text === 'string')],
    ...serverFix(member, cluster),
  };
}

export function serverAdvice(name: string, evidence: Evidence): Advice {
  const member = memberIn(evidence, name);
  return member === undefined ? {} : serverFinding(member, evidence);
}

const unusableServers: Check = (evidence) =>
  evidence.members.flatMap((member) => {
    const condition = conditionOf(member);
    if (condition === undefined) return slowServer(member, evidence.cluster);
    return { ...serverFinding(member, evidence), summary: `PostgreSQL on ${member.name} ${condition}` };
  });

const maintenanceMode: Check = (evidence) =>
  isPaused(evidence)
    ? [
        {
          id: 'maintenance-mode',
          severity: 'warning',
          member: null,
          summary: 'the cluster is in maintenance mode, so there is no automatic failover',
          evidence: ['pause is true in the cluster configuration'],
          fix: 'End maintenance mode when your work is done.',
          commands: [ctl('resume', evidence.cluster)],
        },
      ]
    : [];

export const LEADERSHIP_CHECKS: readonly Check[] = [unreachableMembers, unusableServers, maintenanceMode];
