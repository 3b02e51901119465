// The faults of a drill, which host each one hits, and when it is refused. It does no I/O.
import { canTakeOver } from '../../client/members/roles.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal, WrongUsage } from '../../system/refusal.ts';
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { isSynchronousStandby } from '../observe/facts.ts';
import { type Health, hostDowntime, hostObstacle } from '../update/host-verdict.ts';

const FAULT_NAMES = ['switchover', 'postgres', 'agent', 'standby-network', 'primary-network'] as const;

/** `switchback` returns the primary to its first host, and cannot be selected. */
export type FaultName = (typeof FAULT_NAMES)[number] | 'switchback';

interface Fault {
  readonly action: string;
  readonly isNetwork?: true;
  /** Unless commits wait for a standby. */
  readonly canLoseCommits?: true;
  readonly canMovePrimary?: true;
}

export const FAULTS: Readonly<Record<FaultName, Fault>> = {
  switchover: { action: 'switch over to a standby', canMovePrimary: true },
  postgres: { action: "kill the primary's PostgreSQL", canLoseCommits: true, canMovePrimary: true },
  agent: { action: "kill the primary's agent", canLoseCommits: true, canMovePrimary: true },
  'standby-network': { action: "cut a standby's machine off the network", isNetwork: true },
  'primary-network': {
    action: "cut the primary's machine off the network",
    isNetwork: true,
    canLoseCommits: true,
    canMovePrimary: true,
  },
  switchback: { action: 'move the primary back' },
};

/** A cluster in which nothing is wrong at the moment. */
export interface Survey {
  readonly spec: ClusterSpec;
  readonly health: Health;
  readonly primary: Host;
  readonly virtualIpHolder: string | undefined;
  readonly synchronousCommit: string;
}

export interface Target {
  readonly fault: FaultName;
  readonly host: Host;
  /** A node that the fault spares. */
  readonly witness: Host;
}

/** In the order in which they run. Throws WrongUsage. */
export function selectFaults(only: string | undefined): readonly FaultName[] {
  const names: readonly string[] = only?.split(',').map((name) => name.trim()) ?? FAULT_NAMES;
  const unknown = names.find((name) => !FAULT_NAMES.some((known) => known === name));
  if (unknown !== undefined)
    throw new WrongUsage(DRILL_ERRORS.unknownFault({ name: unknown, names: FAULT_NAMES.join(', ') }));
  return FAULT_NAMES.filter((name) => names.includes(name));
}

/** Throws Refusal unless the cluster would survive the fault. */
export function chooseTarget(fault: FaultName, survey: Survey, allowsLoss: boolean): Target {
  const { primary } = survey;
  const refusal = ({ name }: Host, reason: string): Refusal =>
    new Refusal(DRILL_ERRORS.wouldNotSurvive({ fault, host: name, reason }));
  const standby = mostNeededStandby(survey);
  if (standby === undefined) throw refusal(primary, 'the cluster has no standby');
  const [host, witness] = fault === 'standby-network' ? [standby, primary] : [primary, standby];
  const reason = whyNotSurvived(fault, host, survey);
  if (reason !== undefined) throw refusal(host, reason);
  const loss = possibleLoss(fault, survey);
  if (loss !== undefined && !allowsLoss) throw new Refusal(loss);
  return { fault, host, witness };
}

/** The holder of the virtual IP comes first, so that one of the two network faults moves the address. */
function mostNeededStandby({ spec, health, primary, virtualIpHolder }: Survey): Host | undefined {
  const standbys = hostsWith('database', spec.hosts).filter(({ name }) => name !== primary.name);
  const named = (wanted: string | undefined): Host | undefined => standbys.find(({ name }) => name === wanted);
  return named(virtualIpHolder) ?? named(health.members.find(isSynchronousStandby)?.name) ?? standbys[0];
}

function whyNotSurvived(fault: FaultName, host: Host, { spec, health, primary }: Survey): string | undefined {
  const { isNetwork, canMovePrimary } = FAULTS[fault];
  const data = health.members.find(({ name }) => name === primary.name)?.data;
  if (canMovePrimary && !canTakeOver(data ?? primary, decodeDynamicConfig(health.config).config))
    return 'its tags or its health would keep it from becoming the primary again';
  // After any other fault, the member returns at once, and its proxies and etcd keep running.
  return (
    isNetwork &&
    (hostObstacle({ caution: 'drill', host }, spec, health)?.reason ?? hostDowntime(host, host.roles, spec, health)[0])
  );
}

export function possibleLoss(fault: FaultName, { health, synchronousCommit }: Survey): Problem | undefined {
  if (FAULTS[fault].canLoseCommits !== true) return undefined;
  if (!health.members.some(isSynchronousStandby))
    return DRILL_ERRORS.mayLoseCommits({ fault, reason: 'replication is asynchronous' });
  return ['off', 'local'].includes(synchronousCommit)
    ? DRILL_ERRORS.mayLoseCommits({ fault, reason: `synchronous_commit is ${synchronousCommit}` })
    : undefined;
}
