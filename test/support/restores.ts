// The accident that the restore tests recover from, and the clusters on which it happens.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Inspection, RestoreOutcome, RestorePlan } from '../../src/features/restore/status.ts';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import type { Settings } from '../../lab/cluster/member-config.ts';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { fastTemporaryDirectory } from '../../lab/cluster/workspace.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { backupsReady } from './backups.ts';
import { LONG_LEASE, ownCluster, startMembers, startWriter } from './cluster-fixtures.ts';
import { type ClusterOptions, PASSWORDS, type TestCluster, type TestMember } from './kornak-cluster.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

/** A directory that PostgreSQL can write to, until the current test ends. */
export function scratchDirectory(...subdirectories: readonly string[]): string {
  return directoryUntil(onTestFinished, subdirectories);
}

/** `onEnd` registers its removal. */
export function directoryUntil(onEnd: (remove: () => void) => void, subdirectories: readonly string[]): string {
  const dir = mkdtempSync(join(fastTemporaryDirectory(), 'kornak-restore-test-'));
  onEnd(() => rmSync(dir, { recursive: true, force: true, maxRetries: 3 }));
  for (const name of subdirectories) mkdirSync(join(dir, name));
  for (const name of ['', ...subdirectories]) giveTo(findServerOwner(), join(dir, name));
  return dir;
}

/** Runs kornakctl, expects success, and returns its output. */
export async function ctl(member: TestMember, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await member.ctl(...args);
  expect(code, `kornakctl ${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

export async function restore(member: TestMember, ...args: readonly string[]) {
  const output = await ctl(member, 'restore', '--force', '--json', ...args);
  return JSON.parse(output) as { plan: RestorePlan; result: RestoreOutcome & Inspection };
}

/** Runs a restore that must fail, and returns its error code. */
export async function refusal(member: TestMember, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await member.ctl('restore', '--force', ...args);
  expect(code, stdout + stderr).not.toBe(0);
  return /KN\d{4}/.exec(stderr)?.[0] ?? stderr;
}

export interface BackedUp {
  readonly cluster: TestCluster;
  readonly leader: TestMember;
  /** The flags that name the backup. */
  readonly source: readonly string[];
  readonly dir: string;
}

const ORDERS = 'create table orders as select generate_series(1, 1000) as id';

/** In synchronous mode, the default lease is long already, and a failover does not wait for it. */
function withLongLease(dcs: Settings = {}): Settings {
  return dcs['synchronous_mode'] === true ? dcs : { kornak: LONG_LEASE, ...dcs };
}

/** A cluster that archives and is backed up as in the PostgreSQL manual, without pgBackRest. */
export async function withBaseBackup(options: ClusterOptions = {}, ...setUp: readonly string[]): Promise<BackedUp> {
  const dir = scratchDirectory('archive', 'space', 'later');
  const parameters = { archive_mode: 'on', archive_command: `cp %p ${dir}/archive/%f` };
  const cluster = await ownCluster({
    members: ['a', 'b'],
    ...options,
    parameters,
    dcs: withLongLease(options.dcs),
  });
  const [leader] = await startMembers(cluster);
  for (const statement of [ORDERS, ...setUp]) await leader.sql(statement.replaceAll('DIR', dir));
  return { cluster, leader, dir, source: await takeBaseBackup(leader, dir, '-z', '-P') };
}

/** Writes a backup in the tar format to DIR/base, and returns the flags that name it and DIR/archive. */
export async function takeBaseBackup(leader: TestMember, dir: string, ...flags: readonly string[]) {
  const login = ['-h', '127.0.0.1', '-p', String(leader.port), '-U', 'replicator'];
  const command = [`${DEBIAN_BIN_DIR}/pg_basebackup`, ...login, '-D', `${dir}/base`, '-Ft', '--checkpoint=fast'];
  await runChecked([...AS_POSTGRES, ...command, ...flags], { env: { PGPASSWORD: PASSWORDS.replication } });
  return ['--from-basebackup', `${dir}/base`, '--wal-archive', `${dir}/archive`];
}

/** A cluster with one backup in a pgBackRest repository. */
export async function withRepository(options: ClusterOptions = {}, backup: Settings = {}): Promise<BackedUp> {
  const cluster = await ownCluster({ members: ['a', 'b'], ...options, dcs: withLongLease(options.dcs) });
  await bootstrapWithBackups(cluster, { prefer_replica: false, ...backup });
  const [leader] = await startMembers(cluster);
  await leader.sql(ORDERS);
  await backupsReady(leader);
  await ctl(leader, 'backup', 'create');
  return { cluster, leader, dir: scratchDirectory(), source: [] };
}

export interface Accident {
  /** A moment between the failover and the DROP TABLE. */
  readonly target: string;
  /** Rows that were acknowledged before the target. */
  readonly before: readonly number[];
  /** No later row was sent before the target. */
  readonly lastPossible: number;
  readonly primary: TestMember;
}

export async function now(member: TestMember): Promise<string> {
  return String((await member.sql('select clock_timestamp()::text as at'))[0]?.['at']);
}

/** With a writer running: the leader dies, returns as a replica, and then the table is dropped. Needs synchronous mode. */
export async function failOverAndDrop({ cluster, leader }: BackedUp): Promise<Accident> {
  await cluster.synchronous();
  const writer = await startWriter(cluster);
  await leader.killNode();
  const primary = await cluster.primary(60_000, leader);
  leader.start();
  await cluster.healthy();
  await writer.acknowledges();
  const before = writer.acknowledged;
  const target = await now(primary);
  const lastPossible = (writer.acknowledged.at(-1) ?? 0) + 1;
  await writer.acknowledges();
  await primary.sql('drop table orders');
  await writer.acknowledges();
  await writer.stop();
  return { target, before, lastPossible, primary };
}

export async function orderCount(member: Pick<TestMember, 'sql'>): Promise<number | 'no table'> {
  const [table] = await member.sql("select to_regclass('orders') as oid");
  return table?.['oid'] === null ? 'no table' : Number((await member.sql('select count(*) from orders'))[0]?.['count']);
}

/** The member has the table, every row up to the target, and no row after it. */
export async function expectStateAt(member: TestMember, { before, lastPossible }: Accident): Promise<void> {
  expect(await orderCount(member)).toBe(1000);
  const rows = new Set((await member.sql('select n from counted')).map(({ n }) => Number(n)));
  expect(missingRows(before, rows)).toEqual([]);
  expect([...rows].filter((id) => id > lastPossible)).toEqual([]);
}
