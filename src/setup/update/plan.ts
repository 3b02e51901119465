// Puts the hosts of an update in order, and checks that the cluster can do without each. It does no I/O.
import { toleratedProblems } from '../../client/planned-work/verdict.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import { Refusal } from '../../system/refusal.ts';
import { hostLabel } from '../cluster-file/cluster-spec.ts';
import { isReady, isSynchronousStandby, leaderOf } from '../observe/facts.ts';
import type { Action, Plan, Stage } from '../plan/step.ts';
import { UNITS } from '../render/layout.ts';
import { actionsOf } from './host-steps.ts';
import { type Health, hostDowntime, hostObstacle } from './host-verdict.ts';
import { cautionOf, installs, stoppedRoles, type Work, workOf } from './host-work.ts';
import type { UpdateHost, UpdateInput } from './input.ts';
import { droppedConnections, hostNotes } from './notes.ts';
import { chooseVersions, otherVersions } from './target-versions.ts';
import { when } from './when.ts';

export interface UpdatePlan extends Plan {
  /** One line for each package that changes. */
  readonly versions: readonly string[];
  /** One line for each kind of connection that is closed. */
  readonly dropped: readonly string[];
}

/** Throws Refusal unless every host that needs work could be updated now. */
export function planUpdate(input: UpdateInput): UpdatePlan {
  for (const { machine, ...host } of input.hosts)
    if (machine?.obstacle !== undefined)
      throw new Refusal(WINDOW_ERRORS.machineNotReady({ host: hostLabel(host), reason: machine.obstacle }));
  const { targets, versions, notes } = chooseVersions(input);
  const works = input.hosts
    .toSorted((a, b) => rankOf(a, input.health) - rankOf(b, input.health))
    .map((host) => workOf(host, targets, input))
    .filter((work) => installs(work) || work.reboots || work.renewed.length > 0);
  const downtime = works.flatMap((work, index) => checkedDowntime(work, works.slice(0, index), input));
  // An earlier run may have installed a version there that does not work.
  for (const host of input.hosts.filter((each) => !works.some((work) => work.host === each))) {
    const reason = faultOf(host, input.health);
    if (reason !== undefined) throw new Refusal(SETUP_ERRORS.updatedHostFails({ host: hostLabel(host), reason }));
  }
  const onAll = (title: string, actions: (work: Work) => readonly Action[]): Stage => ({
    title,
    isParallel: true,
    steps: works.flatMap((work) => actions(work).map((action) => ({ ...action, host: work.host }))),
  });
  const stages = [
    onAll('Download', ({ host, packages }) => [
      ...when(packages.length > 0 && host.machine !== undefined, { kind: 'checkPackages', packages }),
      ...when(packages.length > 0, { kind: 'download', packages }),
    ]),
    onAll('Prepare', ({ reboots }) => (reboots ? [{ kind: 'markReboot' }] : [])),
    ...works.map((work) => ({
      title: `Update ${work.host.name}`,
      isParallel: false,
      steps: actionsOf(work, input).map((action) => ({ ...action, host: work.host })),
    })),
  ];
  return {
    stages: stages.filter(({ steps }) => steps.length > 0),
    isComplete: true,
    versions: [...versions, ...otherVersions(input)],
    dropped: droppedConnections(works, input.spec),
    notes: [
      ...notes,
      ...hostNotes(works, input),
      ...downtime,
      ...toleratedProblems(input.health).map((text) => `Check this first: ${text}.`),
    ],
  };
}

function faultOf({ name, address, roles, facts, software }: UpdateHost, health: Health): string | undefined {
  const unit = software.inactive.find((each) => facts.services.get(each)?.isEnabled);
  if (unit !== undefined) return `${unit} is not active`;
  if (roles.includes('etcd') && !health.etcd?.some((member) => member.address === address && member.isHealthy))
    return 'its etcd member is not healthy';
  if (roles.includes('database') && !health.members.some((member) => member.name === name && isReady(member)))
    return 'it is neither the primary nor streaming';
  return roles.includes('proxy') && !health.routed.includes(name)
    ? 'its proxies have no route to the primary'
    : undefined;
}

/** A faulty package shows first where it does the least harm. */
function rankOf(host: UpdateHost, health: Health): number {
  const { members } = health;
  const member = members.find(({ name }) => name === host.name);
  if (host.name === leaderOf(members)?.name) return 3;
  if (faultOf(host, health) !== undefined) return -1;
  return member === undefined ? 0 : 1 + Number(isSynchronousStandby(member));
}

/** Throws Refusal unless the cluster can do without the host. Returns a note if the user has accepted an interruption. */
function checkedDowntime(
  work: Work,
  before: readonly Work[],
  { spec, health, allowDowntime }: UpdateInput,
): readonly string[] {
  const { host, units, reboots } = work;
  const disabled = units.find((unit) => reboots && host.facts.services.get(unit)?.isEnabled !== true);
  const earlier = before.filter(({ renewed }) => renewed.includes(UNITS.agent)).map((each) => each.host.name);
  const trouble =
    hostObstacle({ caution: cautionOf(work), host, earlier }, spec, health)?.reason ??
    (disabled && `${disabled} is not enabled to start at boot`);
  if (trouble !== undefined) throw new Refusal(SETUP_ERRORS.notReady({ host: hostLabel(host), reason: trouble }));
  const reason = hostDowntime(host, stoppedRoles(work), spec, health).join('; ');
  if (reason === '') return [];
  if (!allowDowntime) throw new Refusal(SETUP_ERRORS.needsDowntime({ host: hostLabel(host), reason }));
  return [`The service is interrupted while ${host.name} is updated: ${reason}.`];
}
