import { raftLeader } from '../../../../lab/etcd/queries.ts';
import { starveCpu } from '../../../../lab/faults/cpu-load.ts';
import { type Machine, removeFakeTimeFiles } from '../../../../lab/faults/machine.ts';
import { clearPacketFaults, filterPackets, type Manner } from '../../../../lab/faults/packet-filter.ts';
import { signalPid } from '../../../../src/local/process/processes.ts';
import { withTimeout } from '../../../../src/local/wait.ts';
import { title } from '../../../../src/system/process-table.ts';
import type { Arena } from './arena.ts';
import type { NetFault, NetFaultKind } from './net-schedule.ts';

interface FaultContext extends Arena {
  readonly fault: NetFault;
  readonly victim: Machine;
}

/** May be called twice: when the fault ends, and in the final repair. */
type Undo = () => Promise<void> | void;
type Strike = (context: FaultContext) => Promise<Undo | void> | Undo | void;

const JUMPS_S = [-3_600, -30, 30, 3_600, 31_536_000] as const;
const SILENCE_SHARE = 0.65;

const PRIMARY_ANSWERS_MS = 1_500;

/** Asks all machines at once, so that a frozen one does not delay the fault for long. */
async function primaryOf({ machines }: Arena): Promise<Machine | undefined> {
  const ask = ({ member }: Machine) => withTimeout(member.isStandby(), PRIMARY_ANSWERS_MS).catch(() => undefined);
  return machines[(await Promise.all(machines.map(ask))).indexOf(false)];
}

/** Counts the current leader first, and then the others by name. */
async function victimOf(arena: Arena, fault: NetFault): Promise<{ readonly victim: Machine; readonly leads: boolean }> {
  const leader = await primaryOf(arena);
  const others = arena.machines.filter((machine) => machine !== leader);
  const victim = [leader, ...others].filter((machine) => machine !== undefined)[fault.victim];
  if (victim === undefined) throw new Error('three machines are needed');
  // If no primary responded, the victim may be the leader.
  return { victim, leads: leader === undefined || victim === leader };
}

const othersOf = ({ machines, victim }: FaultContext): readonly Machine[] =>
  machines.filter((machine) => machine !== victim);

/** Derives another number in [0, 1) from the fault's `choice`. */
const furtherChoice = ({ choice }: NetFault, which: number): number => (choice * 97 * which) % 1;
const mannerOf = (fault: NetFault): Manner => (furtherChoice(fault, 1) < SILENCE_SHARE ? 'silence' : 'reset');

async function linkDown({ cluster: { network }, victim: { host }, fault }: FaultContext): Promise<Undo> {
  if (fault.choice < 0.6) {
    await network.setCable(host, false);
    return () => network.setCable(host, true);
  }
  await network.setInterface(host, false);
  return () => network.setInterface(host, true);
}

const cutPorts =
  (...ports: readonly number[]): Strike =>
  ({ victim, fault }) =>
    filterPackets(victim.host, { kind: 'ports', ports, manner: mannerOf(fault) });

async function cutPair(context: FaultContext): Promise<Undo | void> {
  const { victim, fault } = context;
  const peer = othersOf(context)[fault.choice < 0.5 ? 0 : 1];
  if (peer === undefined) return undefined;
  return await filterPackets(victim.host, { kind: 'peer', address: peer.host.address, manner: mannerOf(fault) });
}

function freezeProcess({ victim, fault }: FaultContext): Undo {
  const all = victim.member.processes().postgres.map(({ pid }) => ({ pid, title: title(pid) }));
  // Leave out the backends of our own clients.
  const own = all.filter((each) => !each.title.includes('postgres postgres '));
  const sorted = own.toSorted((a, b) => a.title.localeCompare(b.title));
  const chosen = sorted[Math.floor(fault.choice * sorted.length)];
  if (chosen !== undefined) signalPid(chosen.pid, 'SIGSTOP');
  return () => {
    if (chosen !== undefined) signalPid(chosen.pid, 'SIGCONT');
  };
}

async function killStoreLeader({ cluster, victim }: FaultContext): Promise<Undo> {
  const leader = (await raftLeader(cluster.etcd)) ?? victim.etcd;
  await leader.kill();
  return () => leader.start();
}

function storeMajority(context: FaultContext): readonly Machine[] {
  return [context.victim, ...othersOf(context).slice(0, 1)];
}

function jumpClock({ victim, fault }: FaultContext): Undo {
  victim.setClock(JUMPS_S[Math.floor(fault.choice * JUMPS_S.length)] ?? 0);
  return () => victim.setClock(0);
}

async function switchOver(context: FaultContext): Promise<void> {
  const cluster = context.cluster;
  const victim = context.victim.member;
  const leader = (await primaryOf(context))?.member;
  // A refusal or an unreachable member is an acceptable outcome.
  const candidate = victim === leader ? [] : ['--candidate', victim.name];
  await victim.ctl('switchover', cluster.scope, '--leader', leader?.name ?? victim.name, ...candidate, '--force');
}

const STRIKES: Readonly<Record<NetFaultKind, Strike>> = {
  'link-down': linkDown,
  'cut-in': ({ victim, fault }) => filterPackets(victim.host, { kind: 'incoming', manner: mannerOf(fault) }),
  'cut-out': ({ victim, fault }) => filterPackets(victim.host, { kind: 'outgoing', manner: mannerOf(fault) }),
  'cut-pair': cutPair,
  'cut-5432': cutPorts(5432),
  'cut-store': cutPorts(2379, 2380),
  'cut-2379': cutPorts(2379),
  'cut-8008': cutPorts(8008),
  loss: ({ victim, fault }) => filterPackets(victim.host, { kind: 'loss', percent: Math.round(5 + 35 * fault.choice) }),
  delay: ({ delays, victim, fault }) => {
    delays.set(victim.host, Math.round(30 + 370 * fault.choice));
    return () => delays.set(victim.host, 0);
  },
  'host-freeze': async ({
    victim: {
      host: { group },
    },
  }) => {
    await group.freeze();
    return () => group.thaw();
  },
  'host-kill': async ({ victim }) => {
    await victim.powerOff();
    return () => victim.powerOn();
  },
  'process-freeze': freezeProcess,
  'agent-kill': async ({ victim }) => {
    await victim.member.killAgent();
    return () => victim.startAgent();
  },
  'agent-freeze': ({ victim }) => {
    victim.member.signal('SIGSTOP');
    return () => victim.member.signal('SIGCONT');
  },
  'postgres-kill': ({ victim }) => victim.member.killPostgres(),
  'disk-full': async ({ victim }) => {
    await victim.disk.fill();
    return () => victim.emptyDisk();
  },
  'disk-read-only': async ({ victim }) => {
    await victim.damageDisk();
    return () => victim.repairDisk();
  },
  'cpu-starvation': () => starveCpu(),
  'etcd-leader-kill': killStoreLeader,
  'etcd-majority-kill': async (context) => {
    const victims = storeMajority(context);
    await Promise.all(victims.map((host) => host.etcd.kill()));
    return () => {
      for (const host of victims) host.etcd.start();
    };
  },
  'etcd-majority-freeze': (context) => {
    const victims = storeMajority(context);
    for (const host of victims) host.etcd.freeze();
    return () => {
      for (const host of victims) host.etcd.thaw();
    };
  },
  'clock-jump': jumpClock,
  switchover: switchOver,
};

export interface Struck {
  /** The target, and the reason if the fault could not be injected. */
  readonly description: string;
  readonly undo: Undo;
  /** Whether the fault may cause a leader change. */
  readonly mayMove: boolean;
}

/** Faults that never justify a leader change. */
const HARMLESS: ReadonlySet<NetFaultKind> = new Set([
  'cut-2379',
  'cut-8008',
  'cpu-starvation',
  'etcd-leader-kill',
  'clock-jump',
]);
/** Faults that are not limited to one host. */
const COMMON: ReadonlySet<NetFaultKind> = new Set(['etcd-majority-kill', 'etcd-majority-freeze', 'switchover']);

export async function strikeNet(arena: Arena, fault: NetFault): Promise<Struck> {
  const { victim, leads } = await victimOf(arena, fault);
  const mayMove = COMMON.has(fault.kind) || (leads && !HARMLESS.has(fault.kind));
  try {
    const undo = await STRIKES[fault.kind]({ ...arena, fault, victim });
    return { description: victim.member.name, undo: undo ?? (() => undefined), mayMove };
  } catch (error) {
    // For example, a read-only disk cannot be filled.
    return { description: `${victim.member.name}, not done: ${String(error)}`, undo: () => undefined, mayMove };
  }
}

/** Prepares the cluster for a round with these faults. */
export async function prepareFor({ machines, delays }: Arena, faults: readonly NetFault[]): Promise<void> {
  const kinds = new Set(faults.map(({ kind }) => kind));
  if (kinds.has('delay')) await delays.install();
  if (kinds.has('clock-jump')) await restartAgents(machines, true);
}

export async function tidyUpAfter({ machines, delays }: Arena, faults: readonly NetFault[]): Promise<void> {
  const kinds = new Set(faults.map(({ kind }) => kind));
  if (kinds.has('delay')) await delays.remove();
  if (kinds.has('clock-jump')) await restartAgents(machines, false);
}

/** Restarts the agents one at a time, within their leases, so PostgreSQL keeps running. */
async function restartAgents(machines: readonly Machine[], usesFakeClock: boolean): Promise<void> {
  for (const machine of machines) {
    machine.usesFakeClock = usesFakeClock;
    await machine.member.killAgent();
    machine.startAgent();
  }
  removeFakeTimeFiles();
}

/** Undoes whatever the faults have left behind. */
export async function repairNet({ cluster, machines, delays }: Arena): Promise<void> {
  for (const machine of machines) {
    const { host } = machine;
    await clearPacketFaults(host);
    await cluster.network.setCable(host, true);
    await cluster.network.setInterface(host, true);
    delays.set(host, 0);
    machine.setClock(0);
    machine.emptyDisk();
    await host.group.thaw();
    await host.group.signalAll('SIGCONT');
    await machine.repairDisk();
    machine.powerOn();
  }
}
