// The steps of one host's turn in an update. It does no I/O.
import { isRunning, leaderOf } from '../observe/facts.ts';
import type { Action } from '../plan/step.ts';
import { type Unit, UNITS } from '../render/layout.ts';
import { cautionOf, installs, stoppedRoles, type Work } from './host-work.ts';
import type { UpdateInput } from './input.ts';
import { when } from './when.ts';

/** The steps up to the first restart. Packages are installed while the old programs still run, so a failed installation stops nothing. */
function installationOf(work: Work, { health, allowDowntime }: UpdateInput): readonly Action[] {
  const { host, packages, packageFile, renewed, candidates, changesPostgres } = work;
  const stopsDatabase = renewed.includes(UNITS.agent);
  const mayLead = !stopsDatabase || leaderOf(health.members)?.name === host.name;
  const first = { caution: cautionOf(work), stopped: allowDowntime ? [] : stoppedRoles(work), mayLead };
  const later = { ...first, mayLead: mayLead && candidates.length === 0 };
  // Kornak's package replaces the agent. A stop between the two agents would leave PostgreSQL running.
  const awaitsMember = installs(work) && stopsDatabase && isRunning(host.facts, UNITS.agent);
  const changes = [
    ...when(candidates.length > 0, { kind: 'switchover', candidates }, { kind: 'waitMember' }),
    ...when(awaitsMember && !later.mayLead, { kind: 'leaveSync', ...later }),
    ...when(installs(work), { kind: 'install', packages, packageFile }),
  ];
  const last = { ...later, awaitsMember, isOutdated: awaitsMember && changesPostgres };
  return [
    { kind: 'checkWithout', ...first },
    ...changes,
    ...when(changes.length > 0 && renewed.length > 0, { kind: 'checkWithout', ...last }),
  ];
}

export function actionsOf(work: Work, input: UpdateInput): readonly Action[] {
  const { units, renewed, reboots } = work;
  return [
    ...installationOf(work, input),
    ...when(renewed.includes(UNITS.etcd), { kind: 'moveEtcdLeader' }),
    ...when(reboots, ...rebootOf(work)),
    ...renewed.flatMap((unit) => [
      ...when(!reboots, ...restartOf(unit, work)),
      ...when(unit === UNITS.etcd, { kind: 'waitEtcd' }),
      ...when(unit === UNITS.agent, { kind: 'waitMember' }),
    ]),
    { kind: 'waitServices', units, renewed },
  ];
}

/** The virtual IP leaves before the shutdown begins, which then drains the proxies. */
function rebootOf({ host, units }: Work): readonly Action[] {
  const movesAddress = host.machine !== undefined && units.includes(UNITS.keepalived);
  return [...when(movesAddress, { kind: 'restart', unit: UNITS.keepalived }), { kind: 'reboot' }];
}

function restartOf(unit: Unit, { host, units, renewed }: Work): readonly Action[] {
  if (unit === UNITS.agent) return [{ kind: 'restartMember' }];
  // HAProxy runs the new program after a reload, and keeps its sessions.
  if (unit === UNITS.haproxy && isRunning(host.facts, unit)) return [{ kind: 'reload', unit }];
  if (unit === UNITS.keepalived && renewed.includes(UNITS.pgbouncer)) return [];
  // PgBouncer refuses clients while it stops. A restart of keepalived hands the virtual IP to another host first.
  const movesAddress = unit === UNITS.pgbouncer && units.includes(UNITS.keepalived);
  return [...when(movesAddress, { kind: 'restart', unit: UNITS.keepalived }), { kind: 'restart', unit }];
}
