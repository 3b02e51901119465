// Crashes the primary of the large cluster once, under load, and measures what the clients see.
import { setTimeout as sleep } from 'node:timers/promises';
import { type DriverWriter, stalled } from '../../lab/drivers/writer.ts';
import { moveEtcdLeader } from '../../lab/installed/etcd.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { DISK_MB_PER_SECOND, type LargeCluster, RECOVERY_MS } from '../../lab/large/large-cluster.ts';
import { startLoad } from '../../lab/large/load.ts';
import { holdsWithin, until } from '../../src/local/wait.ts';
import { longestGap } from '../../src/local/writer/ledger.ts';
import { type LogLine, logsSince } from '../trace.ts';
import { commitsPerSecond, recoveredAtMs } from './throughput.ts';

const BASELINE_MS = 2_000;
const THROUGHPUT_WITHIN_MS = 30_000;

/** Each returns the time of the fault, as Date.now() counts it. */
export const CRASHES = {
  'backend-killed': (node: InstalledNode) => kill(node, "pgrep -nf '^postgres: .*shop shop '"),
  'postmaster-killed': (node: InstalledNode) => kill(node, 'head -n 1 /var/lib/postgresql/*/shop/postmaster.pid'),
  'power-lost': async (node: InstalledNode) => {
    await node.setCable(false);
    const wallMs = Date.now();
    await node.cut();
    return wallMs;
  },
} as const;
export type Crash = keyof typeof CRASHES;

export interface Trial {
  readonly crash: Crash;
  readonly sizeMB: number;
  readonly lagMB: number;
  /** The fault comes at a random moment within this time. */
  readonly cycleMs: number;
  readonly awaitsRejoin: boolean;
}

/** Sizes are read just before the fault. */
export interface CrashRun {
  readonly walMB: number;
  readonly backlogMB: number | undefined;
  /** How long the standby needed for the backlog that `lagMB` gave it. */
  readonly backlogMs: number | undefined;
  readonly outageMs: number;
  readonly usualTps: number;
  /** After the fault. Undefined if the throughput did not return while it was observed. */
  readonly throughputMs: number | undefined;
  readonly tpsBySecond: readonly number[];
  readonly isFailover: boolean;
  /** From the fault until the old primary streams. */
  readonly rejoinMs: number | undefined;
  readonly acknowledged: number;
  readonly lost: number;
  readonly logs: readonly LogLine[];
}

interface Scene {
  readonly primary: InstalledNode;
  /** The synchronous one. Undefined for a lone primary. */
  readonly standby?: InstalledNode;
  readonly load: readonly DriverWriter[];
}

/** The clients use the virtual IP, which is on the primary's machine. etcd's leader is on the asynchronous replica. */
export async function crashCluster(large: LargeCluster, trial: Trial): Promise<CrashRun> {
  const { lab } = large;
  await large.prepare(trial.sizeMB);
  const nodeOf = await lab.cluster.roles();
  const primary = nodeOf('leader');
  const standby = nodeOf('sync_standby');
  await Promise.all([moveEtcdLeader(lab.cluster.nodes, nodeOf('replica')), lab.routeThrough(primary)]);
  if (trial.lagMB > 0) await large.holdReplay(primary, standby, trial.lagMB);
  const run = await observeCrash(large, { primary, standby, load: await startLoad(lab) }, trial);
  if (run.isFailover && !trial.awaitsRejoin) await primary.cut();
  return run;
}

export async function observeCrash(large: LargeCluster, scene: Scene, trial: Trial): Promise<CrashRun> {
  const { primary, standby, load } = scene;
  const { lab } = large;
  const usualTps = await baseline(load, trial.cycleMs);
  const walMB = await large.walSinceCheckpointMB(primary);
  if (walMB < trial.sizeMB) throw new Error(`a checkpoint left only ${walMB.toFixed(0)} MB of WAL before the fault`);
  const backlogMB = standby && (await large.backlogMB(standby));

  const [faultWallMs, backlogMs] = await Promise.all([
    CRASHES[trial.crash](primary),
    standby && trial.lagMB > 0 ? large.resumeReplay(standby) : undefined,
  ]);
  const faultMs = faultWallMs - Date.now() + performance.now();
  const failedMs = await resumed(load);
  const successor = standby === undefined ? primary : await lab.cluster.primary();
  const isFailover = successor !== primary;
  const recoveredAt = (): number | undefined => recoveredAtMs(commitTimes(load), failedMs, usualTps);
  const [rejoinedAt] = await Promise.all([
    isFailover && trial.awaitsRejoin ? rejoin(large, primary, successor) : undefined,
    holdsWithin(() => sleep(200).then(() => recoveredAt() !== undefined), THROUGHPUT_WITHIN_MS),
  ]);
  lab.stopClients();

  const times = commitTimes(load).map((ms) => ms - faultMs);
  const sinceFault = (ms: number | undefined): number | undefined => ms && ms - faultMs;
  const seconds = Array.from({ length: (times.at(-1) ?? 0) / 1_000 }, (_, second) => second * 1_000);
  return {
    walMB,
    backlogMB,
    backlogMs,
    outageMs: longestGap(times, 0).gapMs,
    usualTps,
    throughputMs: sinceFault(recoveredAt()),
    tpsBySecond: seconds.map((ms) => commitsPerSecond(times, ms, ms + 1_000)),
    isFailover,
    rejoinMs: sinceFault(rejoinedAt),
    acknowledged: times.length,
    lost: (await lab.lost(load, 'writes', successor)).length,
    logs: await logsSince(
      lab.cluster.nodes.filter(({ isOn }) => isOn),
      faultWallMs,
    ),
  };
}

async function kill(node: InstalledNode, findPid: string): Promise<number> {
  return Number(await node.run(`pid=$(${findPid}); echo $EPOCHREALTIME; kill -KILL $pid`)) * 1_000;
}

function commitTimes(load: readonly DriverWriter[]): readonly number[] {
  return load.flatMap(({ acknowledged }) => acknowledged.map(({ atMs }) => atMs)).toSorted((a, b) => a - b);
}

/** Waits for the moment of the fault, and returns the commits a second before it. */
async function baseline(load: readonly DriverWriter[], cycleMs: number): Promise<number> {
  await sleep(BASELINE_MS + Math.random() * cycleMs);
  const [error] = load.flatMap(({ errors }) => errors);
  if (error !== undefined) throw new Error(`a client failed before the fault: ${error}`);
  return commitsPerSecond(commitTimes(load), performance.now() - BASELINE_MS, performance.now());
}

/** Waits until a client has failed and all write again. Returns the time of that failure. */
async function resumed(load: readonly DriverWriter[]): Promise<number> {
  await until('a client notices the fault', () => load.some(({ errors }) => errors.length > 0));
  const idle = await stalled(load, RECOVERY_MS);
  if (idle.length > 0) throw new Error(`clients did not write again: ${idle.join('; ')}`);
  return Math.min(...load.flatMap(({ firstErrorMs }) => firstErrorMs ?? []));
}

/** Boots the old primary if it is off, and returns the time at which it streams. */
async function rejoin(large: LargeCluster, old: InstalledNode, primary: InstalledNode): Promise<number> {
  if (!old.isOn) {
    await old.boot();
    await old.limitVolume(DISK_MB_PER_SECOND);
  }
  await until(`${old.name} streams`, async () => (await large.streamingFrom(primary)).includes(old), RECOVERY_MS);
  return performance.now();
}
