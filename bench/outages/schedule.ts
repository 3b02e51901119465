// Divides the events of the outages benchmark into blocks. Each block gets a new cluster.
import type { SyncMode } from '../../lab/cluster/member-config.ts';
import { DEFAULT_TIMINGS } from '../../lab/installed/patroni.ts';
import type { ProductName } from '../../src/local/cluster/product.ts';
import { type OutageId, OUTAGES } from './events.ts';
import type { Subject } from './shop.ts';
import { TITLES } from './tables.ts';

export type Round = OutageId | 'latency';

export const OUTAGE_IDS: readonly Round[] = [...(Object.keys(OUTAGES) as OutageId[]), 'latency'];

export interface Wanted {
  readonly products: readonly ProductName[];
  /** How often each of the main events is caused. */
  readonly runs: number;
  /** How often each event is caused on Patroni. */
  readonly peerRuns: number;
  /** Ids of the events; empty: all. */
  readonly only: readonly string[];
  readonly baseline: string | undefined;
  /** Replaces this build's default. */
  readonly mode: SyncMode | undefined;
  /** Adds a cluster without a backup repository. */
  readonly addsPlain: boolean;
  /** Runs Patroni's three kinds of power cut on three clusters at once. Their waits are its timers. */
  readonly isPeerAtOnce: boolean;
}

export interface Block {
  readonly subject: Subject;
  readonly hasVolumes: boolean;
  readonly rounds: readonly Round[];
}

const MAIN: readonly Round[] = ['switchover', 'killed', 'power'];
/** These share a cluster with volumes, which a stall needs. The main events keep all files in memory. */
const FURTHER: readonly Round[] = ['standby-power', 'standby-stall', 'power-bulk', 'power-etcd'];
const POWER_CUTS: readonly Round[] = ['power', 'power-bulk', 'power-etcd'];
const FURTHER_SHARE = 0.3;

/** Patroni takes no backups. It gets quorum mode, in which a lost standby delays no commit. */
const PEER: Subject = { title: TITLES.peer, hasBucket: false, patroni: DEFAULT_TIMINGS, synchronousMode: 'quorum' };

/** The blocks of each inner list run at the same time. */
export function scheduleOf(wanted: Wanted): readonly (readonly Block[])[] {
  const { products, runs, peerRuns, only, baseline, mode, addsPlain, isPeerAtOnce } = wanted;
  const times = (count: number, ids: readonly Round[]): readonly Round[] =>
    ids.filter((id) => only.length === 0 || only.includes(id)).flatMap((id) => Array<Round>(count).fill(id));
  const further = (subject: Subject, count: number, ids: readonly Round[]): Block =>
    onVolumes(subject, [...times(count, ids), ...times(1, ['latency'])]);
  const few = Math.ceil(runs * FURTHER_SHARE);
  const own: Subject = { title: TITLES.own, hasBucket: true, synchronousMode: mode };
  const owns = products.includes('kornak') ? [own] : [];
  const baselines = baseline === undefined ? [] : [{ title: TITLES.baseline, hasBucket: true, checkout: baseline }];
  const peers = products.includes('patroni') ? [PEER] : [];
  const atOnce = isPeerAtOnce ? POWER_CUTS : [];
  const alone = [
    ...thereAndBack([...baselines, ...owns], times(runs, MAIN)),
    // The extra time of a cut with etcd's leader is etcd's own, so the baseline is spared those.
    ...baselines.map((subject) => further(subject, few, without(FURTHER, ['power-etcd']))),
    ...owns.map((subject) => further(subject, few, FURTHER)),
    ...(addsPlain ? [inMemory({ ...own, title: TITLES.plain, hasBucket: false }, times(few, ['power']))] : []),
    ...peers.map((subject) => inMemory(subject, times(peerRuns, without(MAIN, atOnce)))),
    ...peers.map((subject) => further(subject, peerRuns, without(FURTHER, atOnce))),
  ];
  const together = peers.flatMap((subject) =>
    atOnce.map((id) => (MAIN.includes(id) ? inMemory : onVolumes)(subject, times(peerRuns, [id]))),
  );
  return [...alone.map((block) => [block]), together];
}

function without(ids: readonly Round[], others: readonly Round[]): readonly Round[] {
  return ids.filter((id) => !others.includes(id));
}

function onVolumes(subject: Subject, rounds: readonly Round[]): Block {
  return { subject, hasVolumes: true, rounds };
}

function inMemory(subject: Subject, rounds: readonly Round[]): Block {
  return { subject, hasVolumes: false, rounds };
}

/** Half of the events, then the other half in reverse order, so that a machine that slows down favors no build. */
function thereAndBack(builds: readonly Subject[], rounds: readonly Round[]): readonly Block[] {
  if (builds.length === 1) return builds.map((subject) => inMemory(subject, rounds));
  const half = (parity: number): readonly Round[] => rounds.filter((_, index) => index % 2 === parity);
  return [
    ...builds.map((subject) => inMemory(subject, half(0))),
    ...builds.toReversed().map((subject) => inMemory(subject, half(1).toReversed())),
  ];
}
