// Runs the commands of docs/install/from-patroni.md on real Patroni clusters, under writes. The lab stands in for systemctl.
import { readFileSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import type { Settings } from '../../lab/cluster/member-config.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { AS_POSTGRES, findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';
import { newClient } from '../../src/local/writer/session.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { kornakCommand, prepareCluster, type TestCluster, type TestMember, until } from './kornak-cluster.ts';
import { fitForPatroni, PATRONI } from './patroni-member.ts';

export const PATIENCE_MS = 60_000;
const PAGE = readFileSync(join(PACKAGE_ROOT, 'docs/install/from-patroni.md'), 'utf8');
const BLOCKS = [...PAGE.matchAll(/```sh\n([^`]+)```/g)].map(([, block = '']) => block.trim().split(/\n\s*/));
const STEPS = [
  'config',
  'start',
  'suspend checks',
  'stop Patroni',
  'start Kornak',
  'resume checks',
  'finish',
  'go back',
  'abort',
] as const;
const units = new Map<string, string>();

const patroniFile = (file: string): string => file.replace(/kornak\.yml$/, 'patroni.yml');
export const etcdHost = (cluster: TestCluster): string => new URL(cluster.etcd.endpoints[0] ?? '').host;

async function systemctl(member: TestMember, [verb = '', ...rest]: readonly string[]): Promise<void> {
  // A masked unit loses its KillMode, so stopping it would also stop PostgreSQL.
  if (['mask', 'unmask'].includes(verb)) return expect(rest).not.toContain('--now');
  if (verb === 'disable') {
    member.signal('SIGTERM');
    expect(await member.exited()).toBe(0);
    return;
  }
  units.set(member.name, rest.at(-1) ?? '');
  member.start();
}

export async function follow(
  cluster: TestCluster,
  step: (typeof STEPS)[number],
  ...members: readonly TestMember[]
): Promise<void> {
  expect(BLOCKS).toHaveLength(STEPS.length);
  for (const member of members)
    for (const line of BLOCKS[STEPS.indexOf(step)] ?? []) {
      const command = line
        .replace(/^kornakctl/, `KORNAKCTL_CONFIG_FILE=${member.file} ${process.execPath} ${PACKAGE_ROOT}/bin/kornakctl`)
        .replaceAll(/\/etc\/(?:patroni|kornak)|\/run\/haproxy/g, member.dir)
        .replace(/10\.0\.0\.11\S+/, etcdHost(cluster));
      if (line.startsWith('systemctl')) await systemctl(member, line.split(' ').slice(1));
      else await runChecked(['sh', '-c', command], { input: 'y\n', timeoutMs: 2 * PATIENCE_MS });
    }
}

export async function patroniCluster(
  store: (cluster: TestCluster) => Settings,
  dcs: Settings,
  members = ['a', 'b', 'c'],
): Promise<TestCluster> {
  units.clear();
  const cluster = await prepareCluster({
    members,
    dcs: { loop_wait: 1, ...dcs },
    etcdFlags: { 'enable-v2': 'true' },
    command: (name) => (file) =>
      units.get(name) === 'kornak' ? kornakCommand(file) : [...AS_POSTGRES, PATRONI, patroniFile(file)],
  });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(await cluster.lastWords());
    await cluster.stop();
  });
  for (const member of cluster.members) {
    await fitForPatroni(member);
    await member.edit({ etcd3: null, ...store(cluster) });
    await copyFile(member.file, patroniFile(member.file));
    giveTo(findServerOwner(), patroniFile(member.file));
  }
  cluster.startAll();
  await follow(cluster, 'config', ...cluster.members);
  await cluster.streaming();
  await allRunning(cluster);
  return cluster;
}

export async function allRunning({ members }: TestCluster): Promise<void> {
  for (const member of members) {
    const isReady = async (): Promise<boolean> => {
      const { json } = await member.api('/patroni');
      const { text } = await member.api('/cluster');
      return (
        json['state'] === 'running' &&
        json['cluster_unlocked'] !== true &&
        text.match(/"(running|streaming)"/g)?.length === members.length
      );
    };
    await until(`${member.name} sees a healthy cluster`, () => isReady().catch(() => false), PATIENCE_MS);
  }
}

/** Writes on one connection, without retries. The result stops it, checks that no server restarted, and returns the row count. */
export async function keepWriting(
  cluster: TestCluster,
  primary: TestMember,
  port = primary.port,
): Promise<() => Promise<number>> {
  const startTimes = (): Promise<unknown> =>
    Promise.all(cluster.members.map((member) => member.sql('select pg_postmaster_start_time()')));
  const before = await startTimes();
  const stop = new AbortController();
  const client = newClient({ ...primary.target, port }, { query_timeout: 10_000 });
  await client.connect();
  await client.query('create table written (n int)');
  let rows = 0;
  const failure = (async (): Promise<void> => {
    for (; !stop.signal.aborted; rows += 1)
      await Promise.all([client.query('insert into written values (1)'), sleep(20)]);
    await client.end();
  })().catch((error: unknown) => error);
  return async () => {
    stop.abort();
    expect(await failure).toBeUndefined();
    expect(await startTimes()).toEqual(before);
    return rows;
  };
}

export async function replaceAgents(cluster: TestCluster, primary: TestMember): Promise<void> {
  await follow(cluster, 'stop Patroni', ...cluster.others(primary), primary);
  await follow(cluster, 'start Kornak', primary);
  await until('Kornak holds the leader lock', () => cluster.storeValue('status'), PATIENCE_MS);
  await follow(cluster, 'start Kornak', ...cluster.others(primary));
  await allRunning(cluster);
}
