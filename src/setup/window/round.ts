// Decides what a node does next in a maintenance window. It does no I/O.
import { namesText } from '../../core/basics/first-few.ts';
import { unfinishedTurn, updatingNode } from '../../core/operations/host-update.ts';
import { isUnfinished, type OperationRecord, operationText } from '../../core/operations/record.ts';
import type { NodeReport, WindowState } from '../../features/health/facts/window.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { isSynchronousStandby, type MemberState } from '../observe/facts.ts';

/** One reading of etcd. */
export interface RoundView {
  readonly members: readonly MemberState[];
  readonly operations: readonly OperationRecord[];
  /** By node. Some may be from an earlier round. */
  readonly reports: ReadonlyMap<string, NodeReport>;
  readonly fixed: FixedVersions | undefined;
}

/** All packages of the first node in a round, after its update. */
export interface FixedVersions {
  readonly round: string;
  readonly packages: Readonly<Record<string, string>>;
}

export interface Situation extends RoundView {
  readonly name: string;
  readonly hosts: readonly Host[];
  readonly state: WindowState;
  /** The window of the node's round is still open. */
  readonly isOpen: boolean;
  readonly nowMs: number;
}

export type Decision =
  | { readonly kind: 'begin' }
  | { readonly kind: 'resume'; readonly id: string }
  /** The node's turn has ended, or was released. */
  | { readonly kind: 'forgetTurn' }
  /** The node's turn needs an operator. */
  | { readonly kind: 'halt' }
  | { readonly kind: 'wait'; readonly reason?: string | undefined }
  | { readonly kind: 'close'; readonly reason?: string | undefined };

/** An update that crashes its machine must not be repeated forever. */
const STARTS_MAX = 4;
const FINISHED: ReadonlySet<string | undefined> = new Set(['updated', 'current', 'skipped']);

/** A node joins a new window only after its earlier turn has ended. */
export function enterRound(
  state: WindowState | undefined,
  round: string | undefined,
  release: string,
): WindowState | undefined {
  if (round === undefined || state?.turn !== undefined || state?.report.round === round) return state;
  const report = { version: 1, round, release, state: 'waiting' } as const;
  return { version: 1, report, isClosed: false, completedMs: state?.completedMs };
}

export function decideRound(situation: Situation): Decision {
  const { name, state, operations, isOpen, nowMs } = situation;
  const record = unfinishedTurn(operations);
  if (state.turn !== undefined) return record?.detail === name ? ownTurn(state.turn, record) : { kind: 'forgetTurn' };
  if (record === undefined) return betweenTurns(situation);
  if (updatingNode(operations, nowMs) !== undefined)
    return { kind: 'wait', reason: `it is the turn of ${record.detail}` };
  return { kind: isOpen ? 'wait' : 'close', reason: `the update of ${record.detail} has stopped` };
}

function ownTurn({ phase, starts }: NonNullable<WindowState['turn']>, record: OperationRecord): Decision {
  // The lease of the previous process has yet to expire.
  if (record.state === 'running') return { kind: 'wait' };
  const isInterrupted = phase !== 'failed' && record.state === 'interrupted' && record.cancelled_by === undefined;
  return phase === 'retrying' || (isInterrupted && starts < STARTS_MAX)
    ? { kind: 'resume', id: record.id }
    : { kind: 'halt' };
}

function betweenTurns(situation: Situation): Decision {
  const nodes = nodesOf(situation);
  const released = nodes.find(({ report }) => report?.state === 'updating' || report?.state === 'released');
  if (released !== undefined) return { kind: 'close', reason: `the update of ${released.name} was abandoned` };
  const [next] = nodes
    .filter(({ report }) => !FINISHED.has(report?.state))
    .toSorted((a, b) => rankOf(a.name, situation) - rankOf(b.name, situation));
  if (next === undefined || !situation.isOpen) return { kind: 'close' };
  const reason = roundObstacle(situation);
  if (reason !== undefined) return { kind: 'wait', reason };
  return next.name === situation.name ? { kind: 'begin' } : { kind: 'wait', reason: `${next.name} goes first` };
}

function roundObstacle(situation: Situation): string | undefined {
  const { operations, state } = situation;
  for (const { name, report } of nodesOf(situation)) {
    if (report === undefined) return `${name} has not joined the window`;
    if (report.release !== state.report.release) return `${name} runs another release, ${report.release}`;
  }
  const other = operations.find(isUnfinished);
  return other && `${operationText(other)} has not finished`;
}

function rankOf(name: string, { members }: RoundView): number {
  const member = members.find((each) => each.name === name);
  if (member === undefined) return 0;
  return member.role === 'leader' ? 2 : Number(isSynchronousStandby(member));
}

type Round = Pick<Situation, 'name' | 'hosts' | 'state' | 'reports'>;

/** By name, each with its report for this round. */
export function nodesOf({ name: own, hosts, state, reports }: Round) {
  const names = hostsWith('database', hosts).map(({ name }) => name);
  return names.toSorted().map((name) => {
    const report = name === own ? state.report : reports.get(name);
    return { name, report: report?.round === state.report.round ? report : undefined };
  });
}

/** The message about a round. Undefined if it has changed no node. */
export function roundSummary(round: Round): string | undefined {
  const nodes = nodesOf(round).map(({ name, report }) => ({ ...report, name }));
  const list = (some: readonly { readonly name: string }[]): string => some.map(({ name }) => name).join(', ');
  const updated = nodes.filter(({ state }) => state === 'updated');
  if (updated.length === 0) return undefined;
  const rebooted = list(updated.filter(({ hasRebooted }) => hasRebooted));
  const waits = nodes.flatMap(({ waitMs }) => waitMs ?? []);
  const agentless = list(round.hosts.filter(({ roles }) => !roles.includes('database')));
  return [
    `the maintenance window updated ${list(updated)} (${installedText(updated)})`,
    `rebooted: ${rebooted || 'none'}`,
    waits.length === 0
      ? "the clients' wait was not measured"
      : `a test client waited at most ${(Math.max(...waits) / 1000).toFixed(1)} s for a commit`,
    ...(agentless === '' ? [] : [`skipped, because they have no agent: ${agentless}`]),
    ...nodes.flatMap(({ name, state, reason }) => {
      if (state !== 'updated' && state !== 'current') return `skipped ${name}: ${reason ?? 'it did not finish'}`;
      return reason === undefined ? [] : `on ${name}, ${reason}`;
    }),
  ].join('; ');
}

type Packages = Pick<NodeReport, 'packages' | 'packageCount'>;

/** Names once what all of these nodes have installed, and then the rest by node. A node may have held a package back. */
function installedText(nodes: readonly (Packages & { readonly name: string })[]): string {
  const common = nodes[0]?.packages?.filter((each) => nodes.every(({ packages }) => packages?.includes(each))) ?? [];
  const rests = nodes.map(({ name, packages = [], packageCount = 0 }) => ({
    name,
    packages: packages.filter((each) => !common.includes(each)),
    packageCount: packageCount - common.length,
  }));
  const uneven = rests.filter(({ packages }) => packages.length > 0);
  const unnamed = Math.min(...rests.map(({ packages, packageCount }) => packageCount - packages.length));
  const shared = packagesText({ packages: common, packageCount: common.length + unnamed });
  return [
    ...(common.length > 0 || uneven.length === 0 ? [shared] : []),
    ...uneven.map(({ name, packages }) => `on ${name}: ${packages.join(', ')}`),
  ].join('; ');
}

/** A resumed turn installs only what is left, and may replace a version that has failed. */
export function mergedPackages(...attempts: readonly Packages[]): Packages {
  const byName = new Map(
    attempts.flatMap(({ packages = [] }) => packages.map((each) => [each.split(' ')[0], each] as const)),
  );
  return {
    packages: [...byName.values()],
    packageCount: Math.max(byName.size, ...attempts.map(({ packageCount = 0 }) => packageCount)),
  };
}

export function packagesText({ packages: named = [], packageCount = 0 }: Packages): string {
  return named.length === 0 ? 'restarts only' : namesText(named, named.length, packageCount);
}
