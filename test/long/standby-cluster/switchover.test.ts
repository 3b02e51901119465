// switchover --to-cluster between two real clusters, each with its own etcd.
import { spawn } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { bootstrapWithBackups, repositoryOf } from '../../../lab/backup/repository.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { holdsWithin } from '../../../src/local/wait.ts';
import { Ledger, longestGap } from '../../../src/local/writer/ledger.ts';
import { RowWriter } from '../../../src/local/writer/row-writer.ts';
import { backupJson, backupsReady, backupStatus, HAS_PGBACKREST, useSmallSegments } from '../../support/backups.ts';
import { ownCluster, START_MS_MAX, startMembers } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { ctl } from '../../support/restores.ts';
import { SECOND_PRIMARY } from '../../support/violations.ts';

/** As in production, a list of hosts leads only to a primary. */
const HOSTS = '127.0.0.1,127.0.0.1';
const TEST_MS = 900_000;
const DCS = {
  synchronous_mode: true,
  kornak: { leader_ttl: 10 },
  postgresql: { parameters: { wal_level: 'logical' } },
};

async function leaderOf(cluster: TestCluster): Promise<TestMember> {
  return cluster.member(await until(`${cluster.scope} has a leader`, () => cluster.storeValue('leader')));
}

async function allStream({ members }: TestCluster): Promise<void> {
  for (const member of members) {
    const isReady = async (): Promise<boolean> => {
      const { json } = await member.api('/patroni');
      return json['role'] === 'primary' || json['replication_state'] === 'streaming';
    };
    await until(`${member.name} streams`, isReady, START_MS_MAX);
  }
}

/** PostgreSQL does not begin to stop while the file `gate` exists. */
async function twoClusters(hasBackups: boolean) {
  const east = await ownCluster({
    scope: 'east',
    members: ['a', 'b'],
    dcs: { ...DCS, slots: { west: {} } },
  });
  const gate = `${east.dir}/gate`;
  const gated = { postgresql: { before_stop: `sh -c "while [ -f ${gate} ]; do sleep 0.1; done"` } };
  for (const member of east.members) await member.edit(gated);
  await useSmallSegments(east);
  if (hasBackups) await bootstrapWithBackups(east, { prefer_replica: false });
  const [primary] = await startMembers(east);
  const standby_cluster = { host: HOSTS, port: primary.port, primary_slot_name: 'west' };
  const west = await ownCluster({ scope: 'west', members: ['c', 'd'], dcs: { ...DCS, standby_cluster } });
  if (hasBackups)
    await bootstrapWithBackups(west, {
      repository: { path: repositoryOf(east) },
      stanza: 'east',
      prefer_replica: false,
      clone_replicas: false,
    });
  for (const member of west.members) await member.edit(gated);
  west.startAll();
  await allStream(west);
  await east.synchronous();
  await primary.sql('create table counted (n bigint primary key)');
  return { east, west, primary, gate };
}

/** Each member has its own client, which writes whenever that member lets it. */
function startLoad(...clusters: readonly TestCluster[]) {
  const shared = { ledger: new Ledger(), table: { name: 'counted', column: 'n' }, timeoutMs: 5_000 };
  const targets = clusters.flatMap(({ members }) => members.map(({ target }) => target));
  const writers = targets.map((target) => new RowWriter({ ...shared, targets: [target] }));
  const all = new RowWriter({ ...shared, targets });
  const stop = (): Promise<unknown> => Promise.all(writers.map((writer) => writer.stop()));
  for (const writer of writers) writer.start();
  onTestFinished(async () => void (await stop()));
  /** Two primaries would take turns at acknowledging. */
  const turns = (): number =>
    shared.ledger.entries.filter(({ member }, index, entries) => member !== entries[index - 1]?.member).length;
  return { all, stop, turns };
}

function switchArguments(to: TestCluster, ...flags: readonly string[]): readonly string[] {
  return ['switchover', '--force', '--to-cluster', to.members[0]?.file ?? '', ...flags];
}

async function switchOver(from: TestCluster, to: TestCluster, ...flags: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await from.ctl(...switchArguments(to, ...flags));
  expect(code, stdout + stderr).toBe(0);
}

/** Starts the command, and kills it as soon as one of the clusters has recorded the phase. Returns its output. */
async function killAt(phase: string, from: TestCluster, to: TestCluster): Promise<string> {
  const records = () => Promise.all([from, to].map((cluster) => cluster.storeValue('kornak/cluster-switch')));
  const before = await records();
  const [program = '', ...args] = KORNAK.ctl(from.members[0]?.file ?? '', ...switchArguments(to));
  const child = spawn(program, args);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
  const isNew = (text: string | undefined): boolean => !before.includes(text) && text?.includes(`"${phase}"`) === true;
  await holdsWithin(async () => child.exitCode !== null || (await records()).some(isNew), 60_000);
  expect(child.kill('SIGKILL'), output).toBe(true);
  return output;
}

async function slotsOf(member: TestMember): Promise<readonly unknown[]> {
  return (await member.sql('select slot_name from pg_replication_slots')).map((row) => row['slot_name']);
}

test.skipIf(!HAS_PGBACKREST)(
  'six switches under load lose no commit and continue one archive, also if the command is killed',
  async () => {
    const { east, west, primary } = await twoClusters(true);
    await backupsReady(primary);
    await ctl(primary, 'backup', 'create');
    const members = [...east.members, ...west.members];
    const repairs = () =>
      Promise.all(members.map(async (member) => (await member.log()).match(/running pg_rewind|moving aside/g)));
    const load = startLoad(east, west);
    await load.all.acknowledges();
    let from = east;
    let to = west;

    for (const phase of ['', '', 'prepared', 'demoted', 'promoting', 'done']) {
      const startedMs = performance.now();
      if (phase !== '') await killAt(phase, from, to);
      await switchOver(from, to, ...(phase === '' ? ['--host', HOSTS] : ['--resume']));

      await load.all.acknowledges();
      const { gapMs } = longestGap(
        load.all.ledger.entries.map(({ atMs }) => atMs),
        startedMs,
      );
      console.log(`killed at: ${phase || 'never'}; no writes for ${Math.round(gapMs)} ms`);
      await Promise.all([allStream(from), allStream(to)]);
      expect(await from.findPrimary(), SECOND_PRIMARY).toBeUndefined();
      expect((await backupStatus(await to.primary())).archive).not.toBeNull();
      expect(await from.storeValue('kornak/features/backup/standby')).toBeDefined();
      const demoted = from;
      from = to;
      to = demoted;
    }

    await load.stop();
    console.log(`${load.all.ledger.entries.length} commits`);
    expect(await load.all.lost()).toEqual([]);
    expect(load.turns(), SECOND_PRIMARY).toBe(7);
    expect(await repairs()).toEqual([null, null, null, null]);
    const last = await east.primary();
    expect(await slotsOf(last)).toContain('west');
    expect(await slotsOf(await leaderOf(west))).not.toContain('cluster_east');
    // The only backup is older than the switches, so the drill replays the WAL of both clusters.
    expect(await backupJson(last, 'drill')).toMatchObject({ ok: true });
    expect(await backupStatus(last)).toMatchObject({ problems: [], listing: { gaps: [] } });
  },
  TEST_MS,
);

test(
  'a switch can be cancelled, resists other changes, and survives the loss of both leaders or of the target',
  async () => {
    const { east, west, primary, gate } = await twoClusters(false);
    await ctl(primary, 'edit-config', '--force', '-s', 'slots.feed={database: postgres, plugin: pgoutput}');
    // west knows only this member's port.
    await primary.edit({ tags: { failover_priority: 2 } });
    primary.signal('SIGHUP');
    const load = startLoad(east, west);
    await load.all.acknowledges();

    const refused = await east.ctl(...switchArguments(west, '--port', String(primary.port)));
    expect(refused.stderr).toContain('KN2502');
    expect(await primary.log()).not.toContain('demoting');

    await until('the slot exists', async () => (await slotsOf(primary)).includes('feed'));
    await writeFile(gate, '');
    expect(await killAt('demoted', east, west)).toContain('will be lost: feed');
    await rm(gate);
    await until('east is demoted', async () => (await primary.api('/standby-leader')).status === 200);
    for (const cluster of [east, west]) {
      expect((await cluster.ctl('promote-cluster', '--force')).stderr).toContain('KN2501');
      const patch = await (
        await leaderOf(cluster)
      ).api('/config', { method: 'PATCH', body: { standby_cluster: null } });
      expect(patch.status).toBe(400);
      const config = JSON.stringify({
        ...JSON.parse((await cluster.storeValue('config')) ?? ''),
        standby_cluster: undefined,
      });
      await runChecked([
        'etcdctl',
        `--endpoints=${cluster.etcd.endpoints[0]}`,
        'put',
        cluster.keyPath('config'),
        config,
      ]);
    }
    expect(await slotsOf(primary)).toContain('feed');
    await switchOver(west, east, '--cancel');
    await load.all.acknowledges();
    expect(await west.storeValue('history')).toBeUndefined();
    await Promise.all([allStream(east), allStream(west), east.synchronous()]);

    await writeFile(gate, '');
    await killAt('demoted', east, west);
    const standbyLeader = await leaderOf(west);
    await standbyLeader.killNode();
    await load.all.acknowledges(5_000);
    await primary.killNode();
    await rm(gate);
    await switchOver(east, west, '--resume');

    await load.all.acknowledges();
    await load.stop();
    expect(await load.all.lost()).toEqual([]);
    expect(load.turns(), SECOND_PRIMARY).toBe(2);
    for (const member of [primary, standbyLeader]) member.start();
    await Promise.all([allStream(east), allStream(west)]);
    expect(await east.findPrimary(), SECOND_PRIMARY).toBeUndefined();

    await writeFile(gate, '');
    await killAt('demoted', west, east);
    await Promise.all([...east.members.map((member) => member.killNode()), rm(gate)]);
    const survivor = await leaderOf(west);
    await ctl(survivor, 'switchover', '--abandon', '--force');
    await ctl(survivor, 'promote-cluster', '--force');
    expect(await load.all.lost()).toEqual([]);
  },
  TEST_MS,
);
