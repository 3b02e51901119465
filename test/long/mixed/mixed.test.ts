import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PATRONI } from '../../../src/local/cluster/product.ts';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { fitForPatroni, patroniCommand, patroniMissing } from '../../support/patroni-member.ts';
import { patchConfig, retag, syncKey } from '../../support/sync-cluster.ts';

const missing = patroniMissing();
const title = `one Patroni member in a Kornak cluster${missing === undefined ? '' : ` (skipped: ${missing})`}`;
/** The shortest ttl that Patroni accepts. */
const TTL_S = 20;
const PATIENCE_MS = 120_000;
const BATCH = 200;
/** Debian's Patroni has neither quorum mode nor sites. KORNAK_TEST_PATRONI selects one that has. */
const HAS_QUORUM_AND_SITES = Number(/\d+/.exec(PATRONI.version())?.[0]) >= 5;
const PLACES: Readonly<Record<string, Record<string, unknown>>> = {
  k1: { site: 'east' },
  p1: { site: 'east', tags: { failover_priority: 2 } },
  k2: { site: 'west' },
};

/** p1 runs Patroni, and the other members run Kornak. */
async function mixedCluster(members: readonly string[], mode: boolean | 'quorum'): Promise<TestCluster> {
  const cluster = await prepareCluster({
    members,
    // A busy machine must not fail over by itself meanwhile.
    dcs: { ttl: TTL_S, loop_wait: 1, retry_timeout: 3, synchronous_mode: mode, kornak: { leader_ttl: 6 } },
    command: (name) => (name === 'p1' ? patroniCommand : undefined),
    more: (name) => (mode === 'quorum' ? (PLACES[name] ?? {}) : {}),
  });
  await fitForPatroni(cluster.member('p1'));
  return cluster;
}

async function leads(member: TestMember): Promise<void> {
  await until(`${member.name} leads`, async () => (await member.api('/primary')).status === 200, PATIENCE_MS);
}

/** A Kornak member bootstraps the cluster, and the others clone it. */
async function startCluster(cluster: TestCluster): Promise<void> {
  const k1 = cluster.member('k1');
  k1.start();
  await leads(k1);
  for (const member of cluster.others(k1)) member.start();
  await allStream(cluster);
}

async function allStream(cluster: TestCluster): Promise<void> {
  await cluster.streaming(cluster.members.length - 1, PATIENCE_MS);
}

/** Excludes the member from failover and from synchronous replication. */
async function keepOut(member: TestMember): Promise<void> {
  await retag(member, { nofailover: true, nosync: true });
  await until(`${member.name} reports its tags`, async () =>
    (await member.api('/patroni')).text.includes('nofailover'),
  );
}

interface Handover {
  readonly cluster: TestCluster;
  readonly leader: TestMember;
  readonly standby: TestMember;
}

/** Kills the leader's node after `ready`, waits for the standby to take over, and then for the others to follow it. */
async function handsOver({ cluster, leader, standby }: Handover, ready: () => Promise<unknown>): Promise<void> {
  await ready();
  await leader.killNode();
  await leads(standby);
  leader.start();
  await allStream(cluster);
}

/** Switches over with kornakctl, and waits for the others to follow. */
async function switchesOver(handover: Handover): Promise<void> {
  const { cluster, standby } = handover;
  await isSynced(handover);
  const result = await cluster.ctl('switchover', '--force', '--candidate', standby.name);
  expect(result.stdout, result.stderr).toContain('Successfully switched over');
  await leads(standby);
  await allStream(cluster);
}

/** Waits until /sync names this leader and only this standby. */
async function isSynced({ cluster, leader, standby }: Handover): Promise<void> {
  await until(
    `/sync is ${leader.name}'s and names ${standby.name} alone`,
    async () => {
      const sync = await syncKey(cluster);
      return sync?.leader === leader.name && sync.sync_standby === standby.name;
    },
    PATIENCE_MS,
  );
}

/** When ttl changes, Patroni rewrites the leader key but not /history. Kornak must not wait for a newer /history. */
async function followsUnderNewKey(cluster: TestCluster, leader: TestMember, standby: TestMember): Promise<void> {
  await standby.killNode();
  await patchConfig(leader, { ttl: TTL_S + 1 });
  await until('Patroni has rewritten the leader key', async () => {
    const key = await revisionOf(cluster, 'leader');
    const history = await revisionOf(cluster, 'history');
    return history > 0 && key > history;
  });
  standby.start();
  await cluster.streaming();
}

async function revisionOf({ etcd, scope }: TestCluster, key: string): Promise<number> {
  const body = JSON.stringify({ key: Buffer.from(`/service/${scope}/${key}`).toString('base64') });
  const answer = await fetch(`${etcd.endpoints[0]}/v3/kv/range`, { method: 'POST', body });
  const { kvs } = (await answer.json()) as { kvs?: { mod_revision: string }[] };
  return Number(kvs?.[0]?.mod_revision ?? 0);
}

async function allHave(cluster: TestCluster, rows: number): Promise<void> {
  for (const member of cluster.members)
    await until(`${member.name} has ${rows} rows`, async () => {
      const [row] = await member.sql('select count(*)::int as rows from counted');
      return row?.['rows'] === rows;
    });
}

/** Adds the end of each agent's log to a failure. */
async function reportedBy(cluster: TestCluster, work: (cluster: TestCluster) => Promise<void>): Promise<void> {
  try {
    await work(cluster);
  } catch (error) {
    throw new Error(`${String(error)}\n${await cluster.lastWords()}`, { cause: error });
  }
}

/** Waits until both replicas stream and are in /sync. With quorum 1, an election needs the votes of both. */
async function hasQuorum(cluster: TestCluster, leader: TestMember, quorum = 1): Promise<void> {
  await allStream(cluster);
  const isListed = async () => {
    const sync = await syncKey(cluster);
    return sync?.leader === leader.name && sync.quorum === quorum && sync.sync_standby?.includes(',');
  };
  await until(`/sync is ${leader.name}'s and names both replicas`, isListed, PATIENCE_MS);
}

async function inQuorumMode(cluster: TestCluster): Promise<void> {
  await startCluster(cluster);
  const writer = new CountingWriter(cluster);
  await writer.start();
  let leader = cluster.member('k1');
  const switchOver = async (how: readonly string[], quorum = 1): Promise<void> => {
    await hasQuorum(cluster, leader, quorum);
    const result = await cluster.ctl('switchover', '--force', ...how);
    expect(result.stdout, result.stderr).toContain('Successfully switched over');
    leader = await cluster.primary(PATIENCE_MS, leader);
    await writer.acknowledges();
  };
  const failOver = async (): Promise<void> => {
    const killed = leader;
    await hasQuorum(cluster, killed);
    await killed.killNode();
    leader = await cluster.primary(PATIENCE_MS, killed);
    killed.start();
    await writer.acknowledges();
  };
  try {
    for (const name of ['p1', 'k1', 'p1']) await switchOver(['--candidate', name]);
    // Patroni switches over to a site only if the members there are enough for an election.
    await patchConfig(leader, { synchronous_node_count: 2 });
    await switchOver(['--site', 'west'], 0);
    expect(leader.name).toBe('k2');
    await patchConfig(leader, { synchronous_node_count: 1 });
    // p1 wins a tie, but the other replica may have received more WAL.
    for (let failovers = 0; failovers < 5 && leader.name !== 'p1'; failovers += 1) await failOver();
    expect(leader.name).toBe('p1');
    await failOver();
    await hasQuorum(cluster, leader);
  } finally {
    await writer.stop();
  }
  expect(await writer.lost()).toEqual([]);
  for (const name of ['k1', 'k2']) expect(await cluster.member(name).log()).not.toContain('/wakeup');
}

if (HAS_QUORUM_AND_SITES)
  test('in quorum mode, switchovers and failovers work in both directions between Kornak and Patroni, without losing rows', async () => {
    const cluster = await mixedCluster(['k1', 'p1', 'k2'], 'quorum');
    try {
      await reportedBy(cluster, inQuorumMode);
    } finally {
      await cluster.stop();
    }
  });

describe.skipIf(missing !== undefined)(title, () => {
  let clusters: readonly [synchronous: TestCluster, asynchronous: TestCluster];
  beforeAll(async () => {
    clusters = await Promise.all([mixedCluster(['k1', 'p1', 'k2'], true), mixedCluster(['k1', 'p1'], false)]);
  });
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.stop())));

  async function synchronous(cluster: TestCluster): Promise<void> {
    const k1 = cluster.member('k1');
    const p1 = cluster.member('p1');
    await startCluster(cluster);
    await keepOut(cluster.member('k2'));
    const writer = new CountingWriter(cluster);
    await writer.start();
    const handovers = [
      { cluster, leader: k1, standby: p1 },
      { cluster, leader: p1, standby: k1 },
    ];
    for (const handover of handovers) {
      await switchesOver(handover);
      await writer.acknowledges();
    }
    for (const handover of handovers) {
      await handsOver(handover, () => isSynced(handover));
      await writer.acknowledges();
    }
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
    const [row] = await k1.sql('select count(*)::int as rows from counted');
    await allHave(cluster, Number(row?.['rows']));
  }

  async function asynchronous(cluster: TestCluster): Promise<void> {
    const k1 = cluster.member('k1');
    const p1 = cluster.member('p1');
    await startCluster(cluster);
    await k1.sql('create table counted (n bigint primary key)');
    let rows = 0;
    const more = async (primary: TestMember): Promise<void> => {
      await primary.sql('insert into counted select generate_series($1::int, $2::int)', [rows + 1, rows + BATCH]);
      rows += BATCH;
      await allHave(cluster, rows);
    };
    await handsOver({ cluster, leader: k1, standby: p1 }, () => more(k1));
    await followsUnderNewKey(cluster, p1, k1);
    await handsOver({ cluster, leader: p1, standby: k1 }, () => more(p1));
    await more(k1);
  }

  test('failovers and synchronous switchovers work in both directions between Kornak and Patroni, without losing rows', async () => {
    const [first, second] = clusters;
    await Promise.all([reportedBy(first, synchronous), reportedBy(second, asynchronous)]);
  });
});
