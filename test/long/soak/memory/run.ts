// Role changes and API requests for a long time. An agent must use no more resources afterwards than before.
import { setTimeout as sleep } from 'node:timers/promises';
import { type SyncMode, syncModeSettings } from '../../../../lab/cluster/member-config.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../../support/kornak-cluster.ts';
import { retag } from '../../../support/sync-cluster.ts';
import { ApiClients } from './api-clients.ts';
import { type Holding, holdingOf, witnessedCommand } from '../../../support/holding.ts';
import { holdingText, type MemberStory } from './verdict.ts';

export interface MemoryOrder {
  readonly mode: SyncMode;
  readonly changes: number;
  readonly minutes: number;
  /** When memory is first compared. */
  readonly warmMinutes: number;
  readonly clients: number;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

export interface MemoryResult {
  readonly changes: number;
  readonly minutes: number;
  readonly answered: number;
  readonly left: number;
  readonly members: readonly MemberStory[];
}

const MINUTE_MS = 60_000;
const HEALTHY_MS = 180_000;
const SETTLE_MS = 30_000;
/** Every nth role change is a switchover. The others kill the leader's PostgreSQL. */
const SWITCHOVER_EVERY = 5;
const HAND_TRIES = 10;

type Holdings = ReadonlyMap<TestMember, Holding>;

async function holdings(cluster: TestCluster): Promise<Holdings> {
  return new Map(await Promise.all(cluster.members.map(async (member) => [member, await holdingOf(member)] as const)));
}

function sayAll(say: (line: string) => void, what: string, all: Holdings): void {
  for (const [{ name }, holding] of all) say(`${what} ${name}: ${holdingText(holding)}`);
}

async function startCluster({ mode }: MemoryOrder): Promise<TestCluster> {
  const cluster = await prepareCluster({
    inMemory: false,
    scope: 'memory',
    dcs: syncModeSettings(mode),
    command: () => witnessedCommand,
  });
  try {
    cluster.startAll();
    await whole(cluster, mode);
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

async function whole(cluster: TestCluster, mode: MemoryOrder['mode']): Promise<TestMember> {
  const primary = await cluster.streaming(2, HEALTHY_MS);
  if (mode !== 'off') await cluster.synchronous();
  return primary;
}

export async function runMemory(order: MemoryOrder): Promise<MemoryResult> {
  const cluster = await startCluster(order);
  const clients = new ApiClients(cluster.members);
  try {
    return await worn(cluster, clients, order);
  } catch (error) {
    order.say(await cluster.lastWords());
    throw error;
  } finally {
    await clients.stop();
    await cluster.stop();
  }
}

async function worn(cluster: TestCluster, clients: ApiClients, order: MemoryOrder): Promise<MemoryResult> {
  const { mode, say, signal, minutes } = order;
  const wait = (ms: number): Promise<unknown> => sleep(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
  const first = await whole(cluster, mode);
  await wait(SETTLE_MS);
  const start = await holdings(cluster);
  sayAll(say, 'start', start);
  clients.start(order.clients);
  const beganMs = performance.now();
  let changes = 0;
  let attempts = 0;
  const wear = async (untilMinutes: number, share: number): Promise<void> => {
    while (!signal.aborted && changes < share) {
      await wait(beganMs + (changes * minutes * MINUTE_MS) / order.changes - performance.now());
      if (signal.aborted) return;
      if (await changeRoles(cluster, mode, attempts)) changes += 1;
      attempts += 1;
      if (attempts > (changes + 1) * HAND_TRIES) throw new Error(`${attempts} attempts made ${changes} role changes`);
    }
    await wait(beganMs + untilMinutes * MINUTE_MS - performance.now());
  };
  await wear(order.warmMinutes, Math.ceil((order.changes * order.warmMinutes) / minutes));
  const warm = await holdings(cluster);
  sayAll(say, 'warm', warm);
  await wear(minutes, order.changes);
  const late = await holdings(cluster);
  sayAll(say, 'late', late);
  const tookMs = performance.now() - beganMs;
  await clients.stop();
  await handTo(cluster, mode, first);
  await sleep(SETTLE_MS);
  const end = await holdings(cluster);
  sayAll(say, 'end', end);
  return {
    changes,
    minutes: Math.round((tookMs / MINUTE_MS) * 10) / 10,
    answered: clients.answered,
    left: clients.left,
    members: cluster.members.map((member) => storyOf(member, { start, warm, late, end })),
  };
}

function storyOf(member: TestMember, all: Readonly<Record<'start' | 'warm' | 'late' | 'end', Holdings>>): MemberStory {
  const of = (holdingsThen: Holdings): Holding => {
    const holding = holdingsThen.get(member);
    if (holding === undefined) throw new Error(`no measurement for ${member.name}`);
    return holding;
  };
  return { member: member.name, start: of(all.start), warm: of(all.warm), late: of(all.late), end: of(all.end) };
}

/** Returns whether the leader changed. Without a candidate, a switchover is refused and a killed server is restarted. */
async function changeRoles(cluster: TestCluster, mode: MemoryOrder['mode'], number: number): Promise<boolean> {
  const leader = await whole(cluster, mode);
  const isKill = number % SWITCHOVER_EVERY !== 0;
  if (isKill) await leader.killPostgres();
  else await switchover(leader, {});
  return (await whole(cluster, mode)) !== leader;
}

async function switchover(leader: TestMember, more: Readonly<Record<string, string>>): Promise<void> {
  await leader.api('/switchover', { method: 'POST', body: { leader: leader.name, ...more } });
}

async function handTo(cluster: TestCluster, mode: MemoryOrder['mode'], wanted: TestMember): Promise<void> {
  for (let trial = 0; trial < HAND_TRIES; trial += 1) {
    const leader = await whole(cluster, mode);
    if (leader === wanted) return;
    // Only a synchronous standby can be the candidate, so the others are excluded first.
    for (const other of cluster.others(wanted)) await retag(other, { nosync: true });
    await until(`${wanted.name} becomes the leader`, async () => {
      await switchover(leader, { candidate: wanted.name });
      return (await cluster.primary()) !== leader;
    });
    for (const other of cluster.others(wanted)) await retag(other, {});
  }
  throw new Error(`${wanted.name} does not lead again`);
}
