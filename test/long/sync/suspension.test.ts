// A cut-off primary suspends its postmaster, so that a query timeout cannot acknowledge a commit that its successor lacks. Where it
// is not replaced, that must cost no session. To compare another built checkout, name it in KORNAK_TEST_COMPARED: each test prints
// its outcome before it judges it.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { KORNAK, kornakAt } from '../../../src/local/cluster/product.ts';
import { readProcess } from '../../../src/system/process-table.ts';
import { ImpatientWriter } from '../../support/impatient-writer.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { syncKey } from '../../support/sync-cluster.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease } from '../upgrade/released-checkout.ts';

const QUERY_TIMEOUT_MS = 3_000;
/** By then a cut-off primary is suspended, and its client has sent a cancel request. */
const CANCELED_MS = 4_000;
/** Longer than a standby takes to replace a leader that it suspects. */
const WATCH_MS = 4_000;
const WITHIN_MS = 90_000;

const compared = process.env['KORNAK_TEST_COMPARED'];
const tested = compared === undefined ? KORNAK : kornakAt(compared);
const isSkipped = namespacesMissing() !== undefined;
const situation = test.skipIf(isSkipped);

let cluster: TestCluster;
let product = tested;

beforeAll(async () => {
  if (isSkipped) return;
  cluster = await prepareCluster({
    namespaces: true,
    dcs: { synchronous_mode: true, failsafe_mode: true, ttl: 30, loop_wait: 10, retry_timeout: 10 },
    command:
      () =>
      (...args) =>
        product.agent(...args),
  });
  cluster.startAll();
});
afterAll(async () => {
  if (!isSkipped) await cluster.stop();
});

interface Outcome {
  readonly wasSuspended: boolean;
  readonly keptPrimary: boolean;
  readonly keptSession: boolean;
  readonly lost: number;
}

const UNHARMED: Outcome = { wasSuspended: true, keptPrimary: true, keptSession: true, lost: 0 };
const REPLACED: Outcome = { wasSuspended: true, keptPrimary: false, keptSession: false, lost: 0 };

async function readyPrimary(): Promise<TestMember> {
  const primary = await cluster.healthy(WITHIN_MS);
  await cluster.synchronous(1, WITHIN_MS);
  return primary;
}

async function postmasterPid({ dataDir }: TestMember): Promise<number> {
  return Number.parseInt(await readFile(join(dataDir, 'postmaster.pid'), 'utf8'), 10);
}

async function outcomeOf(fault: (primary: TestMember, writer: ImpatientWriter) => Promise<void>): Promise<Outcome> {
  const primary = await readyPrimary();
  const pid = await postmasterPid(primary);
  const logged = (await primary.log()).length;
  const writer = new ImpatientWriter(primary);
  await writer.start(QUERY_TIMEOUT_MS);
  const startMs = performance.now();
  let stoppedAfterMs: number | undefined;
  const poll = setInterval(() => {
    if (readProcess(pid)?.state === 'T') stoppedAfterMs ??= Math.round(performance.now() - startMs);
  }, 20);
  try {
    await fault(primary, writer);
    await sleep(WATCH_MS);
    const now = await cluster.healthy(WITHIN_MS);
    const { count } = writer;
    await until('the client commits or is disconnected', async () => writer.count > count || !writer.hasSession);
    const outcome = {
      wasSuspended: (await primary.log()).slice(logged).includes('KN7009'),
      keptPrimary: now === primary && (await postmasterPid(now)) === pid,
      keptSession: writer.hasSession,
      lost: await writer.lostOn(now),
    };
    const { currentTestName } = expect.getState();
    process.stdout.write(`${currentTestName}: ${JSON.stringify({ ...outcome, stoppedAfterMs })}\n`);
    if (!outcome.keptPrimary) process.stdout.write(`${(await primary.log()).slice(logged)}\n`);
    return outcome;
  } finally {
    clearInterval(poll);
    await writer.stop();
  }
}

async function whileUnplugged(members: readonly TestMember[], wait: () => Promise<unknown>): Promise<void> {
  await Promise.all(members.map(({ host }) => cluster.network.setCable(host, false)));
  try {
    await wait();
  } finally {
    await Promise.all(members.map(({ host }) => cluster.network.setCable(host, true)));
  }
}

/** The whole network is gone for 6 s, and `strike` runs while the primary is suspended. */
function duringSuspension(strike: () => unknown): Promise<void> {
  return whileUnplugged(cluster.members, () => Promise.all([sleep(6_000), sleep(CANCELED_MS).then(strike)]));
}

situation('a cut heals just after the promotion', async () => {
  const outcome = await outcomeOf((primary, writer) =>
    whileUnplugged([primary], async () => {
      await cluster.primary(WITHIN_MS, primary);
      await until('the client has sent a cancel request', async () => writer.cancels > 0);
    }),
  );
  expect(outcome).toEqual(REPLACED);
});

situation('the whole network is gone for 5 s', async () => {
  expect(await outcomeOf(() => whileUnplugged(cluster.members, () => sleep(5_000)))).toEqual(UNHARMED);
});

// After 10 s of isolation, the primary would stop.
situation('the whole network is gone for 9 s', async () => {
  expect(await outcomeOf(() => whileUnplugged(cluster.members, () => sleep(9_000)))).toEqual(UNHARMED);
});

/** Without the dead standby's etcd, there is no majority until the third member answers again. */
async function withoutStandbyAndEtcd(primary: TestMember, wait: () => Promise<unknown>): Promise<void> {
  const standby = cluster.member(String((await syncKey(cluster))?.sync_standby));
  const etcdOf = (member: TestMember) => cluster.etcd.members[cluster.members.indexOf(member)];
  for (const other of cluster.others(primary)) etcdOf(other)?.freeze();
  await Promise.all([standby.killNode(), etcdOf(standby)?.kill()]);
  await wait();
  await cluster.etcd.heal();
  await until('the primary admits a client', async () => (await primary.isStandby()) !== undefined, WITHIN_MS);
  standby.start();
}

situation('etcd elects slowly while the synchronous standby is dead', async () => {
  expect(await outcomeOf((primary) => withoutStandbyAndEtcd(primary, () => sleep(5_000)))).toEqual(UNHARMED);
});

situation('only etcd is gone', async () => {
  const outcome = await outcomeOf(async (primary) => {
    for (const member of cluster.etcd.members) member.freeze();
    await sleep(5_000);
    const isStandby = await primary.isStandby();
    await cluster.etcd.heal();
    expect(isStandby).toBe(false);
  });
  expect(outcome).toEqual({ ...UNHARMED, wasSuspended: false });
});

situation('a starved agent suspends nothing', async () => {
  const outcome = await outcomeOf(async (primary) => {
    for (const stoppedMs of [600, 900, 1_200, 1_500, 600, 900, 2_000]) {
      primary.signal('SIGSTOP');
      await sleep(stoppedMs);
      primary.signal('SIGCONT');
      await sleep(5);
    }
  });
  // On a busy machine, such an agent may not finish its own probe within health_timeout, and then hands over a healthy primary.
  expect(outcome).toMatchObject({ wasSuspended: false, lost: 0 });
});

situation('the agent stalls during the suspension, until after the network is back', async () => {
  const outcome = await outcomeOf(async (primary) => {
    await duringSuspension(() => primary.signal('SIGSTOP'));
    await sleep(4_000);
    primary.signal('SIGCONT');
  });
  // The standby finds both the agent and the postmaster silent, and may take over.
  expect(outcome).toMatchObject({ wasSuspended: true, lost: 0 });
});

situation('the agent is killed during the suspension, and started after the network is back', async () => {
  const outcome = await outcomeOf(async (primary) => {
    await duringSuspension(() => primary.killAgent());
    await sleep(3_000);
    primary.start();
  });
  expect(outcome).toMatchObject({ wasSuspended: true, lost: 0 });
});

situation('the agent is asked to shut down during the suspension', async () => {
  const outcome = await outcomeOf(async (primary) => {
    await duringSuspension(() => primary.signal('SIGTERM'));
    expect(await primary.exited(WITHIN_MS)).toBe(0);
    primary.start();
  });
  expect(outcome).toEqual(REPLACED);
});

situation('the guard is killed during the suspension', async () => {
  const outcome = await outcomeOf((primary) =>
    duringSuspension(async () => process.kill(Number(await primary.guardPid()), 'SIGKILL')),
  );
  expect(outcome).toEqual(UNHARMED);
});

/** Like an upgrade in place: the guard of 0.13.0 keeps running beside the new agent. */
async function useOlderGuard(): Promise<void> {
  const primary = await readyPrimary();
  const restartAs = async (next: typeof product): Promise<void> => {
    await primary.killAgent();
    product = next;
    primary.start();
    await until('the agent leads', async () => (await primary.api('/primary').catch(() => undefined))?.status === 200);
  };
  await restartAs(kornakAt(await buildRelease('0.13.0')));
  const newer = await primary.guardPid();
  process.kill(Number(newer), 'SIGKILL');
  await until('the older guard runs', async () => ![newer, undefined].includes(await primary.guardPid()));
  await sleep(2_000);
  await restartAs(tested);
}

test.skipIf(isSkipped || !historyHasRelease('0.13.0'))(
  'beside an older guard, the next agent resumes the postmaster that it finds',
  async () => {
    await useOlderGuard();
    const outcome = await outcomeOf((primary) =>
      withoutStandbyAndEtcd(primary, async () => {
        await sleep(CANCELED_MS);
        await primary.killAgent();
        primary.start();
      }),
    );
    expect(outcome).toEqual(UNHARMED);
  },
  BUILD_TIMEOUT_MS,
);
