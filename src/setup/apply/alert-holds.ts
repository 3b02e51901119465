// The alerts that each step of a plan holds back.
import { type Hold, holdFor, HOLDS } from '../../core/operations/holds.ts';
import { type Stage, type Step, stepsOf } from '../plan/step.ts';
import { UNITS } from '../render/layout.ts';

/** The services whose restart raises alerts of their own. */
const HOST_UNITS: ReadonlySet<string> = new Set([
  UNITS.haproxy,
  UNITS.pgbouncer,
  UNITS.router,
  UNITS.keepalived,
  UNITS.etcd,
]);

const PROXY_UNITS: ReadonlySet<string> = new Set([UNITS.haproxy, UNITS.pgbouncer]);

/** `lane` has the steps of this stage that run in order with `step`. */
export function holdAt(step: Step, lane: readonly Step[], stages: readonly Stage[]): Hold | undefined {
  const all = stepsOf(stages);
  const begun = all.slice(0, all.indexOf(step) + 1);
  const restart = restartHold(step, lane);
  const alerts = begun.flatMap((each) => removalAlerts(each, lane.includes(each)));
  const members = absentMembers(begun);
  if (alerts.length + members.length === 0) return restart;
  const base = restart ?? { ...holdFor('host restart'), phase: 'host removal', alerts: [] };
  return {
    ...base,
    alerts: [...new Set([...base.alerts, ...alerts])],
    members: [...new Set([...base.members, ...members])],
  };
}

/** The other hosts may list the addresses of a removed service until the plan's last stage. */
function removalAlerts(step: Step, isInThisStage: boolean): readonly string[] {
  if (step.kind === 'leaveCluster') return isInThisStage ? HOLDS['member restart'].alerts : [];
  if (step.kind === 'leaveEtcd') return ['etcd_member_down'];
  if (step.kind !== 'stop') return [];
  if (PROXY_UNITS.has(step.unit)) return ['endpoint_failing'];
  return isInThisStage && HOST_UNITS.has(step.unit) ? ['proxy_offline'] : [];
}

/** A stopped node is expected until it is forgotten, or another machine has taken its name. The last step is still running. */
function absentMembers(begun: readonly Step[]): readonly string[] {
  return begun.flatMap(({ kind, host: { name } }, index) => {
    const endsAbsence = (step: Step): boolean =>
      step.kind === 'forgetMember' ? step.name === name : step.kind === 'waitMember' && step.host.name === name;
    return kind === 'leaveCluster' && !begun.slice(index, -1).some(endsAbsence) ? [name] : [];
  });
}

/** The alerts that a restart causes are held back until the last step on its host. */
function restartHold(step: Step, lane: readonly Step[]): Hold | undefined {
  const members = [step.host.name];
  const begun = lane.slice(0, lane.indexOf(step) + 1).filter(({ host }) => host.name === step.host.name);
  const restarted = begun.flatMap((each) => (each.kind === 'restart' ? [each.unit] : []));
  if (
    begun.some(({ kind }) => kind === 'reboot' || kind === 'joinEtcd') ||
    restarted.some((unit) => HOST_UNITS.has(unit))
  )
    return holdFor('host restart', { members });
  const stopsPostgres = begun.some(({ kind }) => ['switchover', 'leaveSync', 'restartMember'].includes(kind));
  return stopsPostgres || restarted.includes(UNITS.agent) ? holdFor('member restart', { members }) : undefined;
}
