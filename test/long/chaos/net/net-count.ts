// After recovery, compares the acknowledged writes with the survivor's data, and checks the members' logs.
import type { Cluster } from '../../../../lab/cluster/cluster.ts';
import { MAXIMUM_LAG_BYTES } from '../../../../lab/cluster/member-config.ts';
import type { Member } from '../../../../src/local/cluster/member.ts';
import { currentRevision, keyHistory } from '../../../../lab/etcd/queries.ts';
import { until } from '../../../../src/local/wait.ts';
import type { Ledger } from '../../../../src/local/writer/ledger.ts';
import { asyncLoss, forksOf, type StoreStory } from '../checks/async-bound.ts';
import { ALL_ROWS, unequalTo } from '../checks/equality.ts';
import { brokenLists } from '../checks/list-check.ts';
import { LISTS, type ListWriter } from './list-writer.ts';
import type { NetRoundOrder, NetRoundResult } from './net-result.ts';
import { eventsOf, explainRoles } from '../checks/role-changes.ts';
import type { RoleProbe } from './role-probe.ts';
import { changedRounds, checkRows } from '../checks/row-check.ts';
import type { DeletingWriter } from './row-writer.ts';

export const BEGINS_MS = 60_000;
const REPLAYED_MS = 30_000;

export interface Clients {
  readonly ledger: Ledger;
  readonly rows: readonly DeletingWriter[];
  readonly lists: readonly ListWriter[];
  readonly probes: readonly RoleProbe[];
}

export const listsOf = (round: number): readonly number[] => Array.from({ length: LISTS }, (_, at) => round * 10 + at);

/** The state at the start of a round. */
interface Began {
  /** How long the log of each host was. */
  readonly logs: ReadonlyMap<Member, number>;
  readonly timeline: number;
  /** The etcd revision. */
  readonly revision: number;
}

export async function beginning(cluster: Cluster): Promise<Began> {
  const logs = new Map(
    await Promise.all(cluster.members.map(async (host) => [host, (await host.log()).length] as const)),
  );
  const timeline = await until(
    'a primary',
    async () => {
      const primary = await cluster.findHealthyPrimary();
      return primary === undefined ? undefined : await timelineOf(primary);
    },
    BEGINS_MS,
  );
  return { logs, timeline, revision: await currentRevision(cluster.etcd) };
}

interface Survivor {
  readonly cluster: Cluster;
  readonly primary: Member;
}

/** Needs a healthy cluster. On an overloaded machine the cluster may fail again during the check. */
export async function countAll(
  cluster: Cluster,
  order: NetRoundOrder,
  clients: Clients,
  began: Began,
): Promise<(Counted & Told) | undefined> {
  const primary = await cluster.findHealthyPrimary();
  if (primary === undefined) return undefined;
  // An abandoned commit may still be waiting for a standby, and would become visible only in the next round.
  if ((await primary.sql('select from pg_stat_activity where backend_xid is not null')).length > 0) return undefined;
  const survivor = { cluster, primary };
  return { ...(await countRows(survivor, order, clients, began)), ...(await readLogs(survivor, began)) };
}

type Told = Pick<NetRoundResult, 'roles' | 'hasCloned'>;
type Counted = Pick<
  NetRoundResult,
  'lost' | 'resurrected' | 'overlaps' | 'lists' | 'unequal' | 'changedSince' | 'loss'
>;

async function countRows(
  { cluster, primary }: Survivor,
  { round, settled }: NetRoundOrder,
  { ledger, rows, lists }: Clients,
  began: Began,
): Promise<Counted> {
  const found = await primary.sql('select id from chaos where round = $1', [round]);
  const checked = checkRows(
    {
      inserted: ledger.entries,
      deleted: rows.flatMap((writer) => writer.deleted),
      doubtful: rows.flatMap((writer) => [...writer.doubtful]),
    },
    new Set(found.map((row) => Number(row['id']))),
  );
  const placed = checked.lost.map((id) => rows.map((writer) => writer.places.get(id)).find(Boolean));
  const digests = await roundDigests(primary);
  const changedSince = changedRounds(settled, digests);
  settled.set(round, digests.get(round) ?? '');
  return {
    ...checked,
    lists: brokenLists(
      lists.flatMap((writer) => writer.committed),
      await finalLists(primary, round),
    ),
    unequal: await unequalHosts(cluster, primary),
    changedSince,
    loss: asyncLoss(
      forksOf(await storeStory(cluster, began.revision), began.timeline),
      placed.filter((row) => row !== undefined),
      MAXIMUM_LAG_BYTES,
    ),
  };
}

async function storeStory(cluster: Cluster, since: number): Promise<StoreStory> {
  const [leader, status, history] = await Promise.all(
    (['leader', 'status', 'history'] as const).map((key) => keyHistory(cluster.etcd, cluster.keyPath(key), since)),
  );
  return { leader: leader ?? [], status: status ?? [], history: history ?? [] };
}

async function finalLists(primary: Member, round: number): Promise<ReadonlyMap<number, readonly number[]>> {
  const rows = await primary.sql('select key, items from lists where key = any($1)', [listsOf(round)]);
  return new Map(rows.map((row) => [Number(row['key']), Array.isArray(row['items']) ? row['items'].map(Number) : []]));
}

const DIGESTS = `select round, count(*) || ' rows ' || md5(string_agg(id::text, ',' order by id)) as digest
  from chaos group by round order by round`;

async function roundDigests(primary: Member): Promise<ReadonlyMap<number, string>> {
  const rows = await primary.sql(DIGESTS);
  return new Map(rows.map((row) => [Number(row['round']), String(row['digest'])]));
}

async function unequalHosts(cluster: Cluster, primary: Member): Promise<readonly string[]> {
  const lsn = String((await primary.sql('select pg_current_wal_lsn()::text as lsn'))[0]?.['lsn']);
  const digests = new Map<string, string>();
  for (const host of cluster.others(primary)) {
    const replayed = async () =>
      (await host.sql('select pg_last_wal_replay_lsn() >= $1::pg_lsn as there', [lsn]))[0]?.['there'] === true;
    await until(`${host.name} has replayed ${lsn}`, replayed, REPLAYED_MS);
    digests.set(host.name, await digestOf(host));
  }
  return unequalTo({ name: primary.name, digest: await digestOf(primary) }, digests);
}

async function digestOf(host: Member): Promise<string> {
  return String((await host.sql(ALL_ROWS))[0]?.['digest']);
}

async function timelineOf(primary: Member): Promise<number> {
  const rows = await primary.sql(
    "select ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int as t",
  );
  return Number(rows[0]?.['t']);
}

async function readLogs({ cluster, primary }: Survivor, { logs: from, timeline: before }: Began): Promise<Told> {
  const logs = await Promise.all(
    cluster.members.map(async (host) => ({ name: host.name, log: (await host.log()).slice(from.get(host) ?? 0) })),
  );
  const now = await timelineOf(primary);
  const recorded = await reportedTimelines(cluster);
  // /history lists only ended timelines, so the current one is added.
  const begun = [...recorded.filter((timeline) => timeline > before), ...(now > before ? [now] : [])];
  const events = logs.flatMap(({ name, log }) => eventsOf(name, log));
  return {
    roles: explainRoles([...new Set(begun)], events),
    hasCloned: logs.some(({ log }) => /member\.cloned|bootstrapped from/.test(log)),
  };
}

async function reportedTimelines(cluster: Cluster): Promise<readonly number[]> {
  const rows: unknown = JSON.parse((await cluster.storeValue('history')) ?? '[]');
  return Array.isArray(rows) ? rows.map((row: unknown) => (Array.isArray(row) ? Number(row[0]) : Number.NaN)) : [];
}
