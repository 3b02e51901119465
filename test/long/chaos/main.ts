import { parseArgs } from 'node:util';
import { type Cluster, prepareCluster } from '../../../lab/cluster/cluster.ts';
import { isSyncMode, type SyncMode, syncModeSettings } from '../../../lab/cluster/member-config.ts';
import { MISSING_ROWS } from '../../../src/local/writer/missing-rows.ts';
import { LOST_COMMIT } from '../../support/violations.ts';
import {
  appendFailure,
  appendResult,
  lateness,
  nextSeed,
  type RoundsOf,
  type SourceState,
  sourceState,
  summaryOfThisRun,
  totals,
  HEALTHY_MS_AIM,
} from './ledger.ts';
import { chainOf, keepLogs } from './evidence.ts';
import { runNet } from './net/run-net.ts';
import { isNetFault, NET_FAULTS, netScheduleOf } from './net/net-schedule.ts';
import { type RoundOrder, type RoundResult, runRound } from './round.ts';
import { faultToText, scheduleOf } from './schedule.ts';
import { Seeds } from './seeds.ts';
import { CREATE_TABLE } from './writer.ts';
import { violationLines } from './verdict.ts';

const USAGE = `usage: npm run chaos -- [--mode on|quorum|off] [--rounds N | --minutes M | --seed S] [--from S] [--dry]
       npm run chaos -- --net [the same options] [--only FAULT] [--go-on]
       npm run chaos -- --totals

Injects random faults into a real cluster of three members and three etcd members, with a writer on each member.
Each round is printed and appended to build/chaos/ledger.jsonl. The run can be stopped at any time.

  --mode     synchronous_mode of the cluster (default: on)
  --rounds   number of rounds (default: 20)
  --minutes  start new rounds for this long
  --seed     repeat the faults of one round
  --from     the first seed (default: the first one that is not in the ledger for these sources)
  --dry      print the faults and do nothing; cannot be combined with --minutes
  --totals   add up the ledger
  --net      give each member its own network namespace, disk and etcd member (needs root)
  --go-on    continue with a new cluster after a failed round

FAULT is one of
${wrapped(NET_FAULTS)}
`;

const OPTIONS = {
  mode: { type: 'string', default: 'on' },
  rounds: { type: 'string' },
  minutes: { type: 'string' },
  seed: { type: 'string' },
  dry: { type: 'boolean', default: false },
  totals: { type: 'boolean', default: false },
  net: { type: 'boolean', default: false },
  only: { type: 'string' },
  from: { type: 'string' },
  'go-on': { type: 'boolean', default: false },
} as const;

function readFlags() {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (error) {
    process.stderr.write(`${String(error)}\n${USAGE}`);
    return process.exit(2);
  }
}

const values = readFlags();

function wrapped(words: readonly string[]): string {
  return words.map((word, at) => `${word}${(at + 1) % 8 === 0 ? '\n' : ' '}`).join('');
}

function roundToText(result: RoundResult): string {
  const { seed, faults, acknowledged, lost, overlaps, outageMs, wholeMs, hasCloned, unequal } = result;
  const bad = overlaps.filter(({ isHeld }) => !isHeld).length;
  const parts = [
    `seed ${seed}: ${faults.join('; ')}`,
    `${acknowledged} acknowledged, ${lost.length} lost, ${bad} overlaps (${overlaps.length - bad} held)`,
    `longest outage ${(outageMs / 1000).toFixed(2)} s, healthy after ${(wholeMs / 1000).toFixed(2)} s${hasCloned ? ' with a clone' : ''}`,
    ...unequal,
  ];
  return parts.join(' · ');
}

async function keepAll(cluster: Cluster, seed: number): Promise<string> {
  const store = await cluster.storeDump().catch(String);
  return await keepLogs(`seed-${seed}`, cluster.members, { 'store.txt': store });
}

function isBroken(mode: SyncMode, { lost, overlaps, unequal }: RoundResult): boolean {
  // Asynchronous mode may lose the latest commits. That is reported, but does not fail the round.
  const hasLost = mode !== 'off' && (lost.length > 0 || overlaps.some(({ isHeld }) => !isHeld));
  return hasLost || unequal.length > 0;
}

async function startCluster(mode: SyncMode): Promise<Cluster> {
  const cluster = await prepareCluster({ etcdMembers: 3, scope: 'chaos', dcs: syncModeSettings(mode) });
  try {
    cluster.startAll();
    const primary = await cluster.streaming();
    if (mode !== 'off') await cluster.synchronous();
    await primary.sql(CREATE_TABLE);
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

async function runAll(mode: SyncMode, seeds: Seeds, state: SourceState): Promise<boolean> {
  const cluster = await startCluster(mode);
  let last = 0;
  const ids = (): number => (last += 1);
  try {
    for (let round = 1; seeds.hasMore; round += 1)
      if (!(await runOne(cluster, { seed: seeds.take(), round, mode, ids }, state))) return false;
    return true;
  } finally {
    await cluster.stop();
  }
}

async function runOne(cluster: Cluster, how: RoundOrder, state: SourceState): Promise<boolean> {
  const { seed, mode } = how;
  try {
    const result = await runRound(cluster, how);
    const findings = { unequal: result.unequal.length, ...(await lateness(cluster.members, result)) };
    appendResult(state, { mode, net: false, only: undefined }, result, findings);
    process.stdout.write(`${roundToText(result)}\n`);
    if (mode !== 'off') process.stdout.write(violationLines(result.lost, result.overlaps));
    const isGood = !isBroken(mode, result);
    if (!isGood || result.wholeMs > HEALTHY_MS_AIM) {
      const chain = await chainOf(cluster.members, result.healedAt);
      process.stdout.write(`${chain.join('\n')}\n  logs: ${await keepAll(cluster, seed)}\n`);
    }
    return isGood;
  } catch (error) {
    appendFailure(state, { mode, net: false, only: undefined }, seed, String(error));
    const words = await cluster.lastWords();
    process.stdout.write(`seed ${seed} failed: ${String(error)}\n${words}\n  logs: ${await keepAll(cluster, seed)}\n`);
    return false;
  }
}

/** Returns undefined if the options are invalid. */
function seedsOf(state: SourceState, which: RoundsOf): Seeds | undefined {
  const first = Number(values.seed ?? values.from ?? nextSeed(state, which));
  const isTimed = values.minutes !== undefined;
  const minutes = Number(values.minutes ?? Infinity);
  const rounds = Number(values.rounds ?? (isTimed ? Number.MAX_SAFE_INTEGER : 20));
  const isValid = [first, rounds].every(Number.isInteger) && Math.min(rounds, minutes) > 0 && !(isTimed && values.dry);
  return isValid ? new Seeds(first, values.seed === undefined ? rounds : 1, minutes) : undefined;
}

/** Returns undefined if the options are invalid. */
function orderOf(state: SourceState): { readonly which: RoundsOf; readonly seeds: Seeds } | undefined {
  const { mode, net, only } = values;
  if (!isSyncMode(mode)) return undefined;
  if (only !== undefined && !(net && isNetFault(only))) return undefined;
  const which = { mode, net, only };
  const seeds = seedsOf(state, which);
  return seeds === undefined ? undefined : { which, seeds };
}

async function main(): Promise<number> {
  if (values.totals) {
    process.stdout.write(`${totals().join('\n')}\n`);
    return 0;
  }
  const state = sourceState();
  const order = orderOf(state);
  if (order === undefined) {
    process.stderr.write(USAGE);
    return 2;
  }
  const { which, seeds } = order;
  if (values.dry) {
    while (seeds.hasMore) {
      const seed = seeds.take();
      process.stdout.write(`seed ${seed}: ${faultsOf(seed, which)}\n`);
    }
    return 0;
  }
  // Report a loss at once, because a later check of the round may time out.
  if (which.mode !== 'off') MISSING_ROWS.subscribe(() => process.stdout.write(`${LOST_COMMIT}\n`));
  const isGood = which.net
    ? await runNet({ which, seeds, state, goesOn: values['go-on'] })
    : await runAll(which.mode, seeds, state);
  process.stdout.write(`chaos ${isGood ? 'passed' : 'FAILED'}: ${summaryOfThisRun()}\n`);
  return isGood ? 0 : 1;
}

function faultsOf(seed: number, { net, only }: RoundsOf): string {
  return (net ? netScheduleOf(seed, only) : scheduleOf(seed)).map(faultToText).join('; ');
}

process.exitCode = await main();
