// One `--net` round: start clients on each host, inject the scheduled faults, undo them, wait for recovery and check the
// data.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../../../lab/cluster/cluster.ts';
import { until } from '../../../../src/local/wait.ts';
import { Ledger } from '../../../../src/local/writer/ledger.ts';
import { logTime } from '../round.ts';
import { faultToText } from '../schedule.ts';
import { longestSilence } from '../verdict.ts';
import type { Arena } from './arena.ts';
import { ListWriter } from './list-writer.ts';
import { BEGINS_MS, beginning, type Clients, countAll, listsOf } from './net-count.ts';
import type { NetRoundOrder, NetRoundResult } from './net-result.ts';
import { type NetFault, netScheduleOf } from './net-schedule.ts';
import { prepareFor, repairNet, strikeNet, tidyUpAfter } from './net-strike.ts';
import { RoleProbe } from './role-probe.ts';
import { DeletingWriter } from './row-writer.ts';
import { bothAcceptMs } from '../checks/two-primaries.ts';

const HEALTHY_MS_MAX = 120_000;
const CALM_MS = 400;
const EMPTY_LISTS = 'insert into lists select unnest($1::int[]), array[]::int[] on conflict do nothing';

function newClients({ members }: Cluster, { round, ids }: NetRoundOrder): Clients {
  const keys = listsOf(round);
  const ledger = new Ledger({ nextId: ids });
  return {
    ledger,
    rows: members.map((member) => new DeletingWriter(member, round, ledger)),
    lists: members.map(({ target }) => new ListWriter(target, keys, ids)),
    probes: members.map(({ target }) => new RoleProbe(target)),
  };
}

const everybody = ({ rows, lists, probes }: Clients) => [...rows, ...lists, ...probes];

async function inject(
  arena: Arena,
  fault: NetFault,
  beganMs: number,
): Promise<{ readonly text: string; readonly mayMove: boolean }> {
  await sleep(Math.max(0, beganMs + fault.atMs - performance.now()));
  const { description, undo, mayMove } = await strikeNet(arena, fault);
  await sleep(fault.lengthMs);
  await undo();
  return { text: `${faultToText(fault)} (${description})`, mayMove };
}

export async function runNetRound(arena: Arena, order: NetRoundOrder): Promise<NetRoundResult> {
  const { cluster } = arena;
  const faults = netScheduleOf(order.seed, order.only);
  await prepareFor(arena, faults);
  if (order.mode !== 'off') await cluster.synchronous(1, BEGINS_MS);
  await until(
    'the round can begin',
    async () => (await cluster.findHealthyPrimary())?.sql(EMPTY_LISTS, [listsOf(order.round)]),
    BEGINS_MS,
  );
  try {
    return await underFaults(arena, order, faults);
  } finally {
    await tidyUpAfter(arena, faults);
  }
}

async function underFaults(arena: Arena, order: NetRoundOrder, faults: readonly NetFault[]): Promise<NetRoundResult> {
  const { cluster } = arena;
  const began = await beginning(cluster);
  const clients = newClients(cluster, order);
  const beganMs = performance.now();
  for (const client of everybody(clients)) client.start();
  try {
    await until('the first insert is acknowledged', () => clients.ledger.count > 0, BEGINS_MS);
    const description = await Promise.all(faults.map((fault) => inject(arena, fault, beganMs)));
    await repairNet(arena);
    const healedMs = performance.now();
    const healedAt = logTime(new Date());
    await cluster.healthy(HEALTHY_MS_MAX);
    const wholeMs = performance.now() - healedMs;
    await sleep(CALM_MS);
    await Promise.all(everybody(clients).map((client) => client.stop()));
    const all = clients.ledger.entries;
    const silence = longestSilence(all, beganMs, performance.now());
    const counted = await until('the data is checked', () => countAll(cluster, order, clients, began), HEALTHY_MS_MAX);
    return {
      ...counted,
      seed: order.seed,
      faults: description.map(({ text }) => text),
      mayMove: description.some(({ mayMove }) => mayMove),
      acknowledged: all.length,
      outageMs: silence.ms,
      silentSince: logTime(new Date(Date.now() - (performance.now() - silence.fromMs))),
      healedAt,
      wholeMs,
      bothAcceptMs: bothAcceptMs(clients.probes.flatMap((probe) => probe.samples)),
    };
  } finally {
    await Promise.all(everybody(clients).map((client) => client.stop()));
  }
}
