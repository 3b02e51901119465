// Clusters that change their major version.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { TaskRecord } from '../../src/core/model/task.ts';
import type { UpgradeOutcome, UpgradeStatus } from '../../src/features/upgrade/protocol.ts';
import { KORNAK, type Product } from '../../src/local/cluster/product.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { run, runChecked } from '../../src/local/process/run.ts';
import { LONG_LEASE, ownCluster } from './cluster-fixtures.ts';
import { type ClusterOptions, PASSWORDS, type TestCluster, type TestMember, until } from './kornak-cluster.ts';
import { type Address, LoneServer, valueAt } from './lone-server.ts';
import { binDirOf } from './postgres-versions.ts';
import { type Contents, contentsOf } from './realistic-database.ts';
import { ctl } from './restores.ts';
import { patchConfig } from './sync-cluster.ts';

const UPGRADE_MS = 180_000;

export function lacksVersion(...versions: readonly number[]): boolean {
  return versions.some((version) => binDirOf(version) === undefined);
}

/** No agent is running yet. */
export async function clusterOn(version: number, options: ClusterOptions = {}): Promise<TestCluster> {
  const postgresql = { use_pg_rewind: true, parameters: { wal_level: 'logical' } };
  const cluster = await ownCluster({
    seed: false,
    ...options,
    dcs: { kornak: LONG_LEASE, postgresql, ...options.dcs },
  });
  for (const member of cluster.members) await member.edit({ postgresql: { bin_dir: binDirOf(version) } });
  return cluster;
}

export function flagsFor(version: number): readonly string[] {
  return ['--to', String(version), '--bin-dir', binDirOf(version) ?? ''];
}

export async function upgrade(member: TestMember, ...flags: readonly string[]): Promise<UpgradeOutcome> {
  return (JSON.parse(await ctl(member, 'upgrade', '--force', '--json', ...flags)) as { result: UpgradeOutcome }).result;
}

/** Returns a function that waits for the end of the task. */
export async function startUpgrade(
  primary: TestMember,
  to: number,
  more: object = {},
): Promise<() => Promise<TaskRecord>> {
  const body = { to, bin_dir: binDirOf(to), ...more };
  const { json } = await until('the upgrade is admitted', async () => {
    const reply = await primary.api('/kornak/upgrade/start', { method: 'POST', body });
    expect(reply).toMatchObject({ status: 202 });
    return reply;
  });
  const ended = async (): Promise<TaskRecord | false> => {
    const task = (await primary.api(`/kornak/upgrade/tasks/${String(json['id'])}`)).json as unknown as TaskRecord;
    return task.state !== 'running' && task;
  };
  return () => until('the upgrade has ended', ended, UPGRADE_MS);
}

export async function partOf(member: TestMember): Promise<UpgradeStatus['part']> {
  return ((await member.api('/kornak/upgrade/status')).json as unknown as UpgradeStatus).part;
}

/** Waits until all members are healthy, and returns their one major version. */
export async function versionOf(cluster: TestCluster): Promise<number> {
  await cluster.healthy();
  const numbers = await Promise.all(cluster.members.map((member) => member.show('server_version_num')));
  expect(new Set(numbers).size).toBe(1);
  return Math.floor(Number(numbers[0]) / 10_000);
}

export async function amcheck({ members }: TestCluster, version: number, database: string): Promise<void> {
  for (const { target } of members) {
    const env = {
      PGHOST: target.host,
      PGPORT: String(target.port),
      PGUSER: 'postgres',
      PGPASSWORD: PASSWORDS.superuser,
    };
    await runChecked([`${binDirOf(version)}/pg_amcheck`, '--heapallindexed', database], { env });
  }
}

/** Without what the versions record differently: NOT NULL constraints, the MAINTAIN privilege, and grantors. */
export async function portableContents(server: Parameters<typeof contentsOf>[0]): Promise<Contents> {
  const { constraints = [], relations = [], memberships = [], ...rest } = await contentsOf(server);
  return {
    ...rest,
    constraints: constraints.filter((row) => !row.includes('NOT NULL')),
    relations: relations.map((row) => row.replaceAll('Dxtm', 'Dxt')),
    memberships: memberships.map((row) => row.split(',').toSpliced(2, 1).join()),
  };
}

/** Returns a function that resolves as soon as the member logs a phase from now on. Some phases last only milliseconds. */
export async function watchPhases(member: TestMember): Promise<(phase: string) => Promise<void>> {
  const { length } = await member.log();
  return async (phase) => {
    for (const endMs = Date.now() + UPGRADE_MS; Date.now() < endMs; await sleep(10)) {
      const log = (await member.log()).slice(length);
      if (log.includes(`upgrade: ${phase}`)) return;
      expect(log).not.toMatch(/upgrade: rolling back|KN0271/);
    }
    throw new Error(`the upgrade did not reach the phase "${phase}"`);
  };
}

/** Another server, which subscribes to a table with the column `n` through the permanent slot `feed`. */
export async function startConsumer(primary: TestMember, table: string): Promise<LoneServer> {
  const consumer = await LoneServer.start(15, undefined, { archive_mode: 'off', wal_retrieve_retry_interval: '200ms' });
  await primary.sql(`create publication feed for table ${table}`);
  await patchConfig(primary, { slots: { feed: { type: 'logical', database: 'postgres', plugin: 'pgoutput' } } });
  const slot = "select from pg_replication_slots where slot_name = 'feed' and confirmed_flush_lsn is not null";
  await until('the slot exists', async () => (await primary.sql(slot)).length === 1);
  const connection = `host=${primary.target.host} port=${primary.port} user=postgres password=${PASSWORDS.superuser}`;
  await consumer.sql(`create table ${table} (n bigint)`);
  await consumer.sql(`create subscription feed connection '${connection}' publication feed with (create_slot = false)`);
  await until('the table is copied', async () => {
    await primary.sql('select txid_current()');
    return (await consumer.sql('select srsubstate as value from pg_subscription_rel')) === 'r';
  });
  return consumer;
}

/** A missed or a repeated row would show. */
export async function expectSameRows(
  source: { target: Address },
  copy: { target: Address },
  table: string,
): Promise<void> {
  const rows = `select string_agg(t::text, '' order by t) as value from ${table} t`;
  await expect.poll(() => valueAt(copy.target, rows), { timeout: 30_000 }).toBe(await valueAt(source.target, rows));
}

/** Each replica restarts in order to copy it. */
export async function slotCopied(cluster: TestCluster): Promise<void> {
  await until('the replicas have copied the slot', async () => {
    const copies = await Promise.all(
      cluster.members.map((member) => member.sql("select from pg_replication_slots where slot_name = 'feed'")),
    );
    return copies.flat().length === cluster.members.length;
  });
  await cluster.healthy();
}

/** An agent for which Debian's clusters are in `etc` beside its file. */
export function debianAgent(product: () => Product = () => KORNAK): NonNullable<ClusterOptions['command']> {
  return () =>
    (...args) => ['env', `PG_CLUSTER_CONF_ROOT=${dirname(args.at(-1) ?? '')}/etc`, ...product().agent(...args)];
}

export function debianDir({ dir }: TestMember, version: number): string {
  return `${dir}/etc/${version}/kornak-test`;
}

/** Each form of include contributes one of `includedSettings`. */
export async function useDebianLayout(member: TestMember, version: number): Promise<void> {
  const root = `${member.dir}/etc`;
  const dir = debianDir(member, version);
  mkdirSync(`${dir}/conf.d`, { recursive: true });
  const files = {
    'postgresql.conf': `data_directory = '${member.dataDir}'\ninclude_dir = 'conf.d'\ninclude '${dir}/more.conf'\ninclude '../../host.conf'`,
    'start.conf': 'manual',
    'conf.d/own.conf': 'work_mem = 7MB',
    'more.conf': 'temp_buffers = 9MB',
    '../../host.conf': 'maintenance_work_mem = 11MB',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${dir}/${name}`, `${text}\n`);
  for (const name of readdirSync(root, { recursive: true })) giveTo(findServerOwner(), `${root}/${String(name)}`);
  await member.edit({ postgresql: { config_dir: dir, parameters: { hba_file: `${dir}/pg_hba.conf` } } });
}

export async function includedSettings(member: TestMember): Promise<string> {
  return (
    await Promise.all(['work_mem', 'temp_buffers', 'maintenance_work_mem'].map((name) => member.show(name)))
  ).join();
}

/** Runs one of Debian's tools, which sees only this member's clusters. */
export async function debianTool({ dir }: TestMember, ...command: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run([...AS_POSTGRES, 'env', `PG_CLUSTER_CONF_ROOT=${dir}/etc`, ...command]);
  return stdout + stderr;
}
