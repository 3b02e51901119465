// What surrounds the data: access rules, dictionary files, a WAL archive, indexes on text, and Debian's layout.
import { appendFileSync, chmodSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { TaskRecord } from '../../../src/core/model/task.ts';
import type { UpgradeOutcome, UpgradeStatus } from '../../../src/features/upgrade/protocol.ts';
import { KORNAK, kornakAt } from '../../../src/local/cluster/product.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { valueAt, withQuery } from '../../support/lone-server.ts';
import {
  clusterOn,
  debianAgent,
  debianDir,
  debianTool,
  flagsFor,
  includedSettings,
  lacksVersion,
  partOf,
  startUpgrade,
  upgrade,
  useDebianLayout,
  versionOf,
  watchPhases,
} from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { ctl, scratchDirectory } from '../../support/restores.ts';
import { switchOver } from '../../support/routing.ts';
import { buildRelease, historyHasRelease } from '../upgrade/released-checkout.ts';

const members = ['a', 'b'];
const shopOf = ({ target }: TestMember) => ({ ...target, database: 'shop' });
const INVALID = 'select count(*) as value from pg_index where not indisvalid';
const FOUND = String.raw`select (select count(*) from words where lower(word) = lower(U&'\A7DC')) || ',' ||
  (select count(*) from words where word like '%Αθήν%') as value`;

/** U+A7DC is the capital of U+019B from Unicode 16 on, which PostgreSQL 18 has. */
async function createWords(primary: TestMember): Promise<void> {
  await primary.sql(
    "create database shop template template0 locale 'C' locale_provider builtin builtin_locale 'C.UTF-8'",
  );
  await primary.sql('alter database shop set enable_seqscan = off');
  await valueAt(
    shopOf(primary),
    String.raw`create extension pg_trgm; create table words (word text); insert into words values ('Αθήνα'), (U&'\A7DC');
      create index by_trigram on words using gin (word gin_trgm_ops); create unique index by_word on words (lower(word));
      create table rooms (name text, constraint one_each exclude (lower(name) with =))`,
  );
}

describe.skipIf(lacksVersion(13, 17, 18) || !historyHasRelease('0.3.0'))('an upgrade', { timeout: 600_000 }, () => {
  test("is refused for a replica's access rules, a missing dictionary and a shared archive", async () => {
    const archive = scratchDirectory();
    const cluster = await clusterOn(13, { members, parameters: { restore_command: `cp ${archive}/%f %p` } });
    const a = cluster.member('a');
    const b = cluster.member('b');
    a.start();
    await cluster.primary();
    await b.edit({ postgresql: { parameters: { restore_command: null }, pg_ident: ['staff joe /(unclosed'] } });
    b.start();
    await cluster.healthy();
    const shared = (await runChecked([`${binDirOf(13)}/pg_config`, '--sharedir'])).trim();
    const name = `kornak_test_${process.pid}`;
    writeFileSync(`${shared}/tsearch_data/${name}.stop`, 'the\n');
    onTestFinished(() => rmSync(`${shared}/tsearch_data/${name}.stop`));
    await a.sql(`create text search dictionary own (template = simple, stopwords = ${name})`);
    writeFileSync(`${archive}/00000002.history`, '1\t0/3000000\tno recovery target specified\n');
    appendFileSync(`${b.dataDir}/pg_hba.conf`, 'hostssl all reports 127.0.0.1/32 md5 clientcert=1\n');

    const { stderr } = await a.ctl('upgrade', '--force', ...flagsFor(17));
    expect(stderr.match(/KN\d+/g)?.join(), stderr).toBe('KN0271,KN0276,KN0289,KN0276,KN0288,KN0288');
    for (const text of [`${name}.stop`, '00000002.history', 'clientcert', 'pg_ident.conf'])
      expect(stderr).toContain(text);
    expect(await versionOf(cluster)).toBe(13);
  });

  test('rebuilds indexes concurrently, names what it waits for, and leaves no invalid index', async () => {
    const archive = `${scratchDirectory()}/$(cat PG_VERSION)-%f`;
    const parameters = { archive_mode: 'on', archive_command: `cp %p ${archive}`, restore_command: `cp ${archive} %p` };
    const cluster = await clusterOn(17, { members, parameters });
    await startMembers(cluster);
    const primary = await switchOver(cluster);
    const shop = shopOf(primary);
    mkdirSync(`${primary.dataDir}/pg_hba.d`);
    await createWords(primary);
    await valueAt(
      shop,
      String.raw`create table twins as select unnest(array[U&'\A7DC', U&'\019B']) as word; create unique index twin on twins (lower(word))`,
    );

    const later = ['upgrade', '--force', '--reindex-later', ...flagsFor(18)];
    expect((await primary.ctl(...later)).stderr).toMatch(/KN0292[^]*one_each/);
    const { code, stdout: output, stderr } = await primary.ctl(...later, '--accept-stale');
    expect([code, stderr]).toEqual([1, expect.stringContaining('KN0293')]);
    expect(output).toMatch(/pg_upgrade: .*Unicode[^]*public\.by_word/);
    expect(output).toMatch(/may give wrong answers[^]*unique index public\.by_word[^]*index public\.by_trigram/);
    expect(output).toMatch(
      /Rebuilt 2 indexes[^]*public\.twin.*could not create unique index[^]*REINDEX INDEX public\.one_each/,
    );
    expect(await primary.log()).toMatch(/rebuilt unique index public\.by_word[^]*rebuilt index public\.by_trigram/);
    expect([await versionOf(cluster), await valueAt(shop, FOUND), await valueAt(shop, INVALID)]).toEqual([
      18,
      '1,1',
      '0',
    ]);
    expect(existsSync(`${primary.dataDir}/pg_hba.d`)).toBe(true);

    await valueAt(shop, String.raw`delete from twins where word = U&'\019B'; reindex index one_each`);
    await withQuery(shop, async (query) => {
      await query("begin; insert into twins values ('open')");
      const [{ pid } = {}] = await query('select pg_backend_pid() as pid');
      const resumed = primary.ctl('upgrade', '--resume', '--json');
      await until('the blocker is named', async () => {
        const { task } = (await primary.api('/kornak/upgrade/status')).json as unknown as UpgradeStatus;
        return task?.progress?.waiting_for?.includes(`session ${String(pid)} `);
      });
      const list = JSON.parse(await ctl(primary, 'operations', '--json')) as (TaskRecord & { detail?: string })[];
      const step = list.find(({ state, detail }) => state === 'running' && detail === 'rebuild indexes');
      const cancelled = ctl(primary, 'operations', 'cancel', '--force', step?.id ?? '');
      await until(
        'the copy is being dropped',
        async () => (await primary.sql("select from pg_stat_activity where query like 'DROP INDEX%'")).length === 1,
      );
      await query('commit');
      await cancelled;
      const { ok, result } = JSON.parse((await resumed).stdout) as { ok: boolean; result: UpgradeOutcome };
      expect([ok, result.notes.join()]).toEqual([false, expect.stringContaining('CONCURRENTLY public.twin')]);
    });
    expect(await valueAt(shop, INVALID)).toBe('0');
    expect((await upgrade(primary, '--resume')).notes).toEqual(['Rebuilt 1 index.']);
  });

  test('refuses a stale column until it is accepted, and fails if an index cannot be rebuilt first', async () => {
    const cluster = await clusterOn(17, { members: ['a'] });
    const [primary] = await startMembers(cluster);
    const shop = shopOf(primary);
    await createWords(primary);
    await valueAt(
      shop,
      String.raw`create table twins as select unnest(array[U&'\A7DC', U&'\019B']) as word; create unique index twin on twins (lower(word));
        create table articles as select to_tsvector('english', 'added') as words`,
    );

    const refused = await primary.ctl('upgrade', '--force', ...flagsFor(18));
    expect([refused.code, await versionOf(cluster)]).toEqual([1, 17]);
    expect(refused.stderr).toMatch(/KN0292[^]*column public\.articles\.words[^]*--accept-stale/);

    const { code, stdout, stderr } = await primary.ctl('upgrade', '--force', '--accept-stale', ...flagsFor(18));
    expect([code, stderr]).toEqual([1, expect.stringContaining('KN0293')]);
    expect(stdout).toMatch(
      /to rebuild indexes[^]*Rebuilt 3 indexes[^]*clients resumed before.*\n {2}unique index public\.twin/,
    );
    expect([await versionOf(cluster), await valueAt(shop, FOUND)]).toEqual([18, '1,1']);

    await valueAt(shop, String.raw`delete from twins where word = U&'\019B'`);
    expect((await upgrade(primary, '--resume')).notes).toEqual([
      'Rebuilt 1 index.',
      expect.stringContaining('articles.words'),
    ]);
  });

  test("in Debian's layout rolls back, rebuilds before clients resume, is undone, and is finished", async () => {
    const cluster = await clusterOn(17, { command: debianAgent(), dcs: { kornak: { leader_ttl: 10 } } });
    for (const member of cluster.members) await useDebianLayout(member, 17);
    const [primary, kept = primary, linked = primary] = await startMembers(cluster);
    await createWords(primary);
    const registered = async () => {
      const lists = await Promise.all([primary, kept, linked].map((member) => debianTool(member, 'pg_lsclusters')));
      return lists.map((list) => list.includes('kornak-test'));
    };

    const reached = await watchPhases(primary);
    const failed = await startUpgrade(primary, 18);
    await reached('stopping');
    rmSync(`${primary.dataDir}.upgrade-18/PG_VERSION`);
    expect((await failed()).problem?.code).toBe('KN0283');
    expect([await versionOf(cluster), await registered()]).toEqual([17, [true, true, true]]);
    expect(cluster.members.filter(({ dataDir }) => existsSync(`${dataDir}.pgconf`))).toEqual([]);

    const again = await watchPhases(primary);
    const ended = await startUpgrade(primary, 18, { keep: kept.name });
    await again('running pg_upgrade');
    chmodSync(debianDir(linked, 17), 0o555);
    expect(await until('the first answer', () => valueAt(shopOf(primary), FOUND), 120_000)).toBe('1,1');
    expect(((await ended()).result as UpgradeOutcome).notes).toEqual(['Rebuilt 3 indexes.']);
    expect(await primary.log()).toMatch(/rebuilt exclusion constraint[^]*starting the new version/);
    await expect.poll(() => valueAt(shopOf(linked), FOUND), { timeout: 30_000 }).toBe('1,1');
    expect(await registered()).toEqual([false, true, true]);

    await upgrade(kept, '--undo');
    expect(await versionOf(cluster)).toBe(17);
    await upgrade(kept, '--finish');
    const command = `mv ${debianDir(linked, 17)}/postgresql.conf `;
    const leader = await switchOver(cluster);
    expect(await ctl(leader, 'upgrade', '--force', ...flagsFor(18), '--keep', kept.name)).toContain(command);
    expect((await upgrade(leader, '--finish')).notes.join()).toContain(command);
    expect([await versionOf(cluster), await registered()]).toEqual([18, [false, false, true]]);
    for (const member of cluster.members) expect(await includedSettings(member)).toBe('7MB,9MB,11MB');
  });

  test('by release 0.3.0 is found by doctor, and can be resumed, undone and finished', async () => {
    let product = kornakAt(await buildRelease('0.3.0'));
    const cluster = await clusterOn(17, {
      members,
      command: debianAgent(() => product),
      dcs: { kornak: { leader_ttl: 10 } },
    });
    for (const member of cluster.members) await useDebianLayout(member, 17);
    const { leader, replica } = await startPair(cluster);
    expect((await (await startUpgrade(leader, 18, { keep: replica.name }))()).problem).toBeUndefined();
    product = KORNAK;
    // This release does not run beside that one, so both agents are replaced at once.
    await Promise.all(cluster.members.map((member) => member.killAgent()));
    for (const member of cluster.members) member.start();
    for (const member of cluster.members) await until('the new agent answers', () => partOf(member));
    expect(await upgrade(leader, '--resume')).toMatchObject({ version: 18, notes: [] });
    const { stdout } = await leader.ctl('doctor', '--json');
    expect(stdout).toContain(`would delete the upgraded data of ${leader.name}`);
    expect(stdout).not.toContain(`would delete the upgraded data of ${replica.name}`);
    expect((await leader.api('/kornak/upgrade/cleanup')).text).toContain(`cp -anT ${debianDir(leader, 17)}`);
    await upgrade(replica, '--undo');
    expect(await versionOf(cluster)).toBe(17);
    expect((await upgrade(replica, '--finish')).notes).toEqual([`Removed the old files on ${leader.name}.`]);
  });
});
