import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SyncMode } from '../../../../lab/cluster/member-config.ts';
import { chainOf, keepLogs } from '../evidence.ts';
import {
  appendFailure,
  appendResult,
  type Findings,
  lateness,
  machineLoad,
  type RoundsOf,
  type SourceState,
  HEALTHY_MS_AIM,
} from '../ledger.ts';
import type { Seeds } from '../seeds.ts';
import { type Arena, startArena } from './arena.ts';
import type { NetRoundOrder, NetRoundResult } from './net-result.ts';
import { runNetRound } from './net-round.ts';
import { wrongs } from './net-verdict.ts';
import { netLimits, netRefused } from './rights.ts';
import { violationLines } from '../verdict.ts';

/** Logs are saved for longer outages, although most faults may cause them. */
const SILENCE_MS_KEPT = 8_000;
/** Each timeline leaves a segment of WAL behind, and some thirty of them fill a host's disk. */
const ROUNDS_OF_A_CLUSTER = 12;

export interface NetOrder {
  readonly which: RoundsOf;
  readonly seeds: Seeds;
  readonly state: SourceState;
  /** Continue with a new cluster after a failed round. */
  readonly goesOn: boolean;
}

/** Returns whether every round passed. It fails if hosts cannot be simulated. */
export async function runNet(order: NetOrder): Promise<boolean> {
  const refused = netRefused();
  if (refused !== undefined) {
    process.stdout.write(`error: cannot simulate separate hosts: ${refused}\n`);
    return false;
  }
  for (const limit of netLimits()) process.stdout.write(`note: ${limit}\n`);
  let isGood = true;
  while (order.seeds.hasMore) {
    const isOneGood = await new NetRun(order).all(order.seeds);
    isGood &&= isOneGood;
    if (!isOneGood && !order.goesOn) return false;
  }
  return isGood;
}

/** Rounds on one cluster. */
class NetRun {
  readonly #which: RoundsOf;
  readonly #state: SourceState;
  readonly #settled = new Map<number, string>();
  #lastId = 0;

  constructor({ which, state }: NetOrder) {
    this.#which = which;
    this.#state = state;
  }

  /** Runs rounds until the seeds run out, the cluster is due for replacement, or a round fails. */
  async all(seeds: Seeds): Promise<boolean> {
    const arena = await startArena(this.#which.mode);
    try {
      for (let round = 1; round <= ROUNDS_OF_A_CLUSTER && seeds.hasMore; round += 1)
        if (!(await this.#one(arena, seeds.take(), round))) return false;
      return true;
    } finally {
      await arena.cluster.stop();
    }
  }

  async #one(arena: Arena, seed: number, round: number): Promise<boolean> {
    const { mode, only } = this.#which;
    const ids = (): number => (this.#lastId += 1);
    const order: NetRoundOrder = { seed, only, round, mode, ids, settled: this.#settled };
    try {
      const result = await runNetRound(arena, order);
      appendResult(this.#state, this.#which, result, {
        ...findings(mode, result),
        ...(await lateness(arena.cluster.members, result)),
      });
      process.stdout.write(`${roundToText(result)}\n`);
      const lost = [...result.lost, ...result.resurrected, ...result.lists, ...result.changedSince];
      if (mode !== 'off') process.stdout.write(violationLines(lost, result.overlaps));
      const wrong = wrongs(mode, result);
      if (wrong.length > 0 || result.wholeMs > HEALTHY_MS_AIM) await this.#tell(arena, result, wrong);
      else if (result.outageMs > SILENCE_MS_KEPT) process.stdout.write(`  logs: ${await this.#keep(arena, seed)}\n`);
      return wrong.length === 0;
    } catch (error) {
      appendFailure(this.#state, this.#which, seed, String(error));
      const kept = await this.#keep(arena, seed);
      process.stdout.write(
        `seed ${seed} failed: ${String(error)}\n${await arena.cluster.lastWords()}\n  logs: ${kept}\n`,
      );
      return false;
    }
  }

  async #tell(arena: Arena, { seed, healedAt }: NetRoundResult, wrong: readonly string[]): Promise<void> {
    const chain = await chainOf(arena.cluster.members, healedAt);
    const lines = [...wrong.map((text) => `  WRONG: ${text}`), ...chain];
    process.stdout.write(`${lines.join('\n')}\n  logs: ${await this.#keep(arena, seed)}\n`);
  }

  async #keep({ cluster, machines }: Arena, seed: number): Promise<string> {
    const more: Record<string, string> = {};
    for (const key of ['history', 'sync', 'leader'])
      more[`${key.replace('/', '-')}.txt`] = (await cluster.storeValue(key).catch(String)) ?? '';
    for (const { member, etcd, disk } of machines) {
      for (const [file, path] of [
        ['postgres', join(disk.path, 'data.kornak/postgres.log')],
        ['guard', join(disk.path, 'data.kornak/guard.log')],
        ['etcd', etcd.logFile],
      ] as const)
        more[`${member.name}-${file}.log`] = await readFile(path, 'utf8').catch(String);
    }
    const { mode, only } = this.#which;
    return await keepLogs(`net-${mode}${only === undefined ? '' : `-${only}`}-seed-${seed}`, cluster.members, more);
  }
}

function findings(mode: SyncMode, result: NetRoundResult): Findings {
  const { resurrected, lists, bothAcceptMs, roles, mayMove, loss, unequal, changedSince } = result;
  return {
    unequal: unequal.length + changedSince.length,
    ...(mode === 'off'
      ? { lostBytes: loss.lostBytes, allowedLossBytes: loss.allowedLossBytes, beyond: loss.beyond.length }
      : {}),
    resurrected: resurrected.length,
    listFaults: lists.length,
    bothAcceptMs: Math.round(bothAcceptMs),
    roleChanges: roles.changes.length,
    unexplained: roles.unexplained.length,
    needless: mayMove ? 0 : roles.changes.length,
  };
}

function roundToText(result: NetRoundResult): string {
  const { seed, faults, acknowledged, lost, resurrected, overlaps, lists, roles } = result;
  const bad = overlaps.filter(({ isHeld }) => !isHeld).length;
  const parts = [
    `seed ${seed}: ${faults.join('; ')}`,
    `${acknowledged} acknowledged, ${lost.length} lost, ${resurrected.length} resurrected, ${bad} overlaps (${overlaps.length - bad} held), ${lists.length} list violations`,
    `longest outage ${(result.outageMs / 1000).toFixed(2)} s since ${result.silentSince.slice(11)}, healthy after ${(result.wholeMs / 1000).toFixed(2)} s${result.hasCloned ? ' with a clone' : ''}`,
    `load ${machineLoad()}`,
    ...(lost.length > 0
      ? [`${result.loss.lostBytes} bytes lost (asynchronous mode allows ${result.loss.allowedLossBytes})`]
      : []),
    ...(result.bothAcceptMs > 0 ? [`two hosts accepted writes for ${Math.round(result.bothAcceptMs)} ms`] : []),
    ...roles.changes.map(
      ({ timeline, description }) => `timeline ${timeline}${result.mayMove ? '' : ' (unnecessary)'}: ${description}`,
    ),
  ];
  return parts.join(' · ');
}
