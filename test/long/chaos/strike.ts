import type { Cluster } from '../../../lab/cluster/cluster.ts';
import type { SyncMode } from '../../../lab/cluster/member-config.ts';
import type { Member } from '../../../src/local/cluster/member.ts';
import type { EtcdMember } from '../../../src/local/etcd/etcd-member.ts';
import type { PlannedFault } from './schedule.ts';

interface FaultContext {
  readonly cluster: Cluster;
  readonly fault: PlannedFault;
  readonly victim: Member;
  readonly mode: SyncMode;
}

type Undo = () => Promise<void> | void;

/** The current leader first, then the others sorted by name. */
async function victimOf(cluster: Cluster, fault: PlannedFault): Promise<Member> {
  const leader = await cluster.primary(2_000).catch(() => undefined);
  const others = cluster.members.filter((member) => member !== leader);
  const victim = [leader, ...others].filter((member) => member !== undefined)[fault.victim];
  return victim ?? others[0] ?? cluster.member('a');
}

function etcdOf({ cluster, fault }: FaultContext): EtcdMember {
  const member = cluster.etcd.members[fault.victim];
  if (member === undefined) throw new Error('three etcd members are needed');
  return member;
}

/** Settings that may change at any time without weakening the mode's guarantees. */
function settingsOf({ fault, mode }: FaultContext): Record<string, unknown> {
  const choices: readonly Record<string, unknown>[] = [
    { synchronous_node_count: fault.choice < 0.5 ? 2 : 1 },
    { loop_wait: 3 + Math.floor(fault.choice * 7) },
    { postgresql: { parameters: { work_mem: `${4 + Math.floor(fault.choice * 8)}MB` } } },
    ...(mode === 'off' ? [] : [{ synchronous_mode: fault.choice < 0.5 ? 'quorum' : 'on' }]),
  ];
  return choices[Math.floor((fault.choice * 97) % choices.length)] ?? {};
}

async function changeConfig(context: FaultContext): Promise<void> {
  const body = settingsOf(context);
  for (const member of context.cluster.members) {
    const answer = await member.api('/config', { method: 'PATCH', body }).catch(() => undefined);
    if (answer?.status === 200) return;
  }
}

async function switchOver({ cluster, victim }: FaultContext): Promise<void> {
  // A refusal or an unreachable member is an acceptable outcome.
  const leader = await cluster.primary(1_000).catch(() => undefined);
  const candidate = victim === leader ? [] : ['--candidate', victim.name];
  await cluster.ctl('switchover', cluster.scope, '--leader', leader?.name ?? victim.name, ...candidate, '--force');
}

async function failOver({ cluster, victim }: FaultContext): Promise<void> {
  await cluster.ctl('failover', cluster.scope, '--candidate', victim.name, '--force');
}

async function reinitialize({ cluster, victim }: FaultContext): Promise<void> {
  await cluster.ctl('reinit', cluster.scope, victim.name, '--force');
}

async function restartServer({ cluster, victim }: FaultContext): Promise<void> {
  await cluster.ctl('restart', cluster.scope, victim.name, '--force');
}

async function restartAgent({ victim }: FaultContext): Promise<Undo> {
  victim.signal('SIGTERM');
  return async () => {
    await victim.exited(60_000);
    victim.start();
  };
}

function signalPostgres(victim: Member, signal: NodeJS.Signals): Promise<void> {
  return victim.killPostgres(signal);
}

function freezeEtcd({ cluster }: FaultContext): Undo {
  for (const member of cluster.etcd.members) member.freeze();
  return () => {
    for (const member of cluster.etcd.members) member.thaw();
  };
}

const STRIKES: Readonly<Record<PlannedFault['kind'], (context: FaultContext) => Promise<Undo | void> | Undo | void>> = {
  'node-kill': async ({ victim }) => {
    await victim.killNode();
    return () => victim.start();
  },
  'node-freeze': async ({ victim }) => {
    await victim.freeze();
    return () => victim.thaw();
  },
  'postgres-kill': ({ victim }) => signalPostgres(victim, 'SIGKILL'),
  'postgres-freeze': async ({ victim }) => {
    await signalPostgres(victim, 'SIGSTOP');
    return () => signalPostgres(victim, 'SIGCONT');
  },
  'agent-kill': async ({ victim }) => {
    await victim.killAgent();
    return () => victim.start();
  },
  'agent-freeze': ({ victim }) => {
    victim.signal('SIGSTOP');
    return () => victim.signal('SIGCONT');
  },
  'agent-restart': restartAgent,
  switchover: switchOver,
  failover: failOver,
  reinit: reinitialize,
  restart: restartServer,
  'config-change': changeConfig,
  'store-member-kill': async (context) => {
    const member = etcdOf(context);
    await member.kill();
    return () => member.start();
  },
  'store-member-freeze': (context) => {
    const member = etcdOf(context);
    member.freeze();
    return () => member.thaw();
  },
  'store-outage': async ({ cluster }) => {
    await Promise.all(cluster.etcd.members.map((member) => member.kill()));
    return () => {
      for (const member of cluster.etcd.members) member.start();
    };
  },
  'store-freeze': freezeEtcd,
};

/** Injects the fault. Returns its target and a function that undoes it. */
export async function strike(
  cluster: Cluster,
  fault: PlannedFault,
  mode: SyncMode,
): Promise<{ readonly victim: string; readonly undo: Undo }> {
  const victim = await victimOf(cluster, fault);
  // A member whose agent is already down gets no second fault.
  const isDown = victim.exitCode !== undefined;
  const takesAgent = fault.kind.startsWith('agent') || fault.kind.startsWith('node');
  if (isDown && takesAgent) return { victim: victim.name, undo: () => undefined };
  const undo = await STRIKES[fault.kind]({ cluster, fault, victim, mode });
  return { victim: victim.name, undo: undo ?? (() => undefined) };
}
