// From PostgreSQL 18 to 19, with what surrounds a cluster: two backup repositories, and a standby cluster.
import { readdirSync, writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { newerPrograms } from '../../../lab/debian/newer-programs.ts';
import { installPostgresql19 } from '../../../lab/debian/postgresql.ts';
import { backupJson, backupsReady, backupStatus, useSmallSegments } from '../../support/backups.ts';
import { START_MS_MAX, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { clusterOn, flagsFor, lacksVersion, startUpgrade, upgrade, versionOf } from '../../support/major-upgrade.ts';
import { ctl, now, orderCount, restore, scratchDirectory } from '../../support/restores.ts';

const ORDER = 'insert into orders default values';

async function timeBetweenOrders(primary: TestMember): Promise<string> {
  await primary.sql(ORDER);
  const time = await now(primary);
  await primary.sql(ORDER);
  return time;
}

/** Returns a pgBackRest that finds the archiver's lock taken during each `stanza-upgrade`. */
function withBusyArchiver(program: string): string {
  const path = `${scratchDirectory()}/pgbackrest`;
  const text = `#!/bin/bash
    [[ $* == *' stanza-upgrade '* ]] || exec ${program} "$@"
    [[ $* =~ --config=([^ ]+) ]] && dir=$(sed -n 's/^lock-path=//p' "\${BASH_REMATCH[1]}")
    [[ $* =~ --stanza=([^ ]+) ]] && exec flock "\${dir:?}/\${BASH_REMATCH[1]}-archive-1.lock" ${program} "$@"`;
  writeFileSync(path, text, { mode: 0o755 });
  return path;
}

/** Keeps one full backup in each repository. */
async function backedUp(members: readonly string[], more: object = {}, wrap = (program: string) => program) {
  const cluster = await clusterOn(18, { members, dcs: { synchronous_mode: true, kornak: { leader_ttl: 10 } } });
  const program = wrap(`${await newerPrograms()}/bin/pgbackrest`);
  await bootstrapWithBackups(cluster, {
    prefer_replica: false,
    retention: { full: 1, days_after_restore: 0 },
    ...more,
  });
  for (const member of cluster.members) await member.edit({ kornak: { backup: { program } } });
  await useSmallSegments(cluster);
  const [primary, replica = primary] = await startMembers(cluster);
  await primary.sql('create table orders (id serial)');
  await backupsReady(primary);
  await ctl(primary, 'backup', 'create');
  return { cluster, primary, replica };
}

/** `earlier` has the versions of the backups from before the last change of version. */
function hasOneBackup(primary: TestMember, earlier: readonly number[], repo = 'first'): Promise<unknown> {
  const look = async (): Promise<boolean> => {
    const status = await backupStatus(primary);
    const listing = (repo === 'first' ? status : status.second)?.listing;
    expect(listing).toMatchObject({ gaps: [], backups: [{ type: 'full', state: 'ok' }] });
    expect(listing?.before_upgrade?.map((backup) => backup.postgresql_version) ?? []).toEqual(earlier);
    return !status.running && !status.second?.running;
  };
  return until(`the ${repo} repository has one current backup`, look, 100_000);
}

function haveOrders({ members }: TestCluster, count: number): Promise<unknown> {
  const look = async () => (await Promise.all(members.map(orderCount))).every((found) => found === count);
  return until(`every member has ${count} orders`, look, START_MS_MAX);
}

describe.skipIf(lacksVersion(18) || process.getuid?.() !== 0)('PostgreSQL 19', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    if (lacksVersion(19)) await installPostgresql19();
  }, 1_800_000);

  test('three members upgrade with both repositories, fail over and restore', async () => {
    const schedule = { full: 'off', diff: 'off', drill: 'off' };
    const second = { repository: { path: `${scratchDirectory('second')}/second` }, retention: { full: 1 }, schedule };
    const { cluster, primary } = await backedUp(['a', 'b', 'c'], { second });
    await ctl(primary, 'backup', 'create', '--repo', 'second');

    const { members } = await upgrade(primary, ...flagsFor(19));
    expect(members?.map(({ action }) => action).toSorted()).toEqual(['link', 'link', 'upgrade']);
    expect(await versionOf(cluster)).toBe(19);
    expect(await primary.show('max_locks_per_transaction')).toBe('128');
    await hasOneBackup(primary, [18]);
    await primary.sql('alter database postgres set role = pg_monitor');
    await ctl(primary, 'backup', 'drill');
    await primary.sql('set role = none; alter database postgres reset role');
    expect((await primary.api('/kornak/monitor/inspection')).json).toMatchObject({ facts: { query_errors: [] } });
    await hasOneBackup(primary, [18], 'second');

    await cluster.synchronous();
    const writer = await startWriter(cluster);
    await primary.killNode();
    const next = await cluster.primary(60_000, primary);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
    primary.start();
    await cluster.healthy();

    await restore(next, '--to-time', await timeBetweenOrders(next), '--repo', 'second');
    await haveOrders(cluster, 1);
    expect(await versionOf(cluster)).toBe(19);
  });

  test('the stanza is upgraded without the lock that the archiver needs', async () => {
    const { primary } = await backedUp(['a'], {}, withBusyArchiver);
    const { notes } = await upgrade(primary, ...flagsFor(19));
    expect(notes.join()).not.toContain('failed');
    await hasOneBackup(primary, [18]);
  });

  test('the retention spares the backups from before the upgrade until it is finished', async () => {
    const { cluster, primary, replica: kept } = await backedUp(['a', 'b']);
    const before = await timeBetweenOrders(primary);
    expect((await (await startUpgrade(primary, 19, { keep: kept.name }))()).problem).toBeUndefined();
    await hasOneBackup(primary, [18]);
    const surplus = (await backupStatus(primary)).last_backup?.label;
    expect(await backupJson(primary, 'create')).toMatchObject({ expired: [surplus], notes: [] });

    await upgrade(kept, '--undo');
    await hasOneBackup(kept, [18, 19]);
    expect(await versionOf(cluster)).toBe(18);
    await haveOrders(cluster, 2);
    await restore(kept, '--to-time', before);
    await haveOrders(cluster, 1);

    const leader = await cluster.healthy();
    await upgrade(leader, '--finish');
    await ctl(leader, 'backup', 'create');
    await hasOneBackup(leader, []);
  });

  test('a standby cluster follows its source with one command', async () => {
    const origin = await clusterOn(18, { members: ['origin'], scope: 'origin' });
    const [source] = await startMembers(origin);
    await source.sql('create table orders (id serial)');
    const standby_cluster = { host: '127.0.0.1', port: source.port };
    const cluster = await clusterOn(18, { members: ['a', 'b'], dcs: { standby_cluster } });
    const member = cluster.member('a');
    cluster.startAll();
    await haveOrders(cluster, 0);
    await ctl(member, 'edit-config', '--force', '-p', 'work_mem=7MB');
    expect((await member.ctl('upgrade', '--force', ...flagsFor(19))).stderr).toContain('upgrade the source first');

    const other = await clusterOn(18, { members: ['other'], scope: 'other' });
    const [stranger] = await startMembers(other);
    const follow = ({ port }: TestMember) =>
      ctl(member, 'edit-config', '--force', '-s', `standby_cluster.port=${port}`);
    await follow(stranger);
    expect((await member.ctl('upgrade', '--force', ...flagsFor(18))).stderr).toContain('its source has other data');
    await follow(source);
    await stranger.killNode();

    await upgrade(source, ...flagsFor(19));
    const missing = await member.ctl('upgrade', '--force', '--to', '19', '--bin-dir', '/nowhere');
    expect(missing.stderr).toContain('KN0274');
    expect(await upgrade(member, ...flagsFor(19))).toMatchObject({ outcome: 'upgraded', version: 19 });
    await upgrade(member, ...flagsFor(19));
    await source.sql(ORDER);
    await haveOrders(cluster, 1);
    for (const each of cluster.members) {
      expect(await each.show('work_mem')).toBe('7MB');
      expect(readdirSync(each.dir).filter((name) => name.includes('.diverged-'))).toHaveLength(1);
    }

    await source.killNode();
    await ctl(member, 'promote-cluster', cluster.scope, '--force');
    expect(await versionOf(cluster)).toBe(19);
  });
});
