// Each step of an upgrade on one server, without an agent or etcd.
import { appendFileSync, existsSync, readdirSync, statSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { lsnToText } from '../../../src/core/model/lsn.ts';
import { UPGRADE_ERRORS } from '../../../src/errors/features/upgrade.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { authRoleSql } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { OLD_LOOKUP_SQL } from '../../../src/features/routing/pgbouncer/old-lookup/sql.ts';
import { checkColumnOptions } from '../../../src/features/upgrade/check/column-options.ts';
import { readFacts } from '../../../src/features/upgrade/check/facts.ts';
import { checkMember, type Trial } from '../../../src/features/upgrade/check/member-check.ts';
import { rehearse, whyNoRehearsal } from '../../../src/features/upgrade/check/rehearse.ts';
import {
  completeNew,
  outsideDirectories,
  parkOld,
  placesOf,
  removeOld,
  revertToOld,
  switchToNew,
} from '../../../src/features/upgrade/data/directories.ts';
import { pgUpgrade, pgUpgradeCheck } from '../../../src/features/upgrade/data/pg-upgrade.ts';
import { setLookupHidden } from '../../../src/features/upgrade/data/pooler-lookup.ts';
import { controlOf, instancesFor, runTool } from '../../../src/features/upgrade/data/programs.ts';
import { assertDrained, originSettings, recreateReplication } from '../../../src/features/upgrade/data/replication.ts';
import { stopServer, Workshop } from '../../../src/features/upgrade/data/workshop.ts';
import type { Journal } from '../../../src/features/upgrade/journal.ts';
import { unseal } from '../../../src/features/upgrade/transfer/channel.ts';
import { receive } from '../../../src/features/upgrade/transfer/receiver.ts';
import { Sender } from '../../../src/features/upgrade/transfer/sender.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { LoneServer } from '../../support/lone-server.ts';
import { portableContents } from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { addTablespace, startLoneShop } from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';
import { linkEarly } from '../../../src/features/upgrade/transfer/links.ts';

const TARGET = { to: 18, bin_dir: binDirOf(18) };
const settings = originSettings(130);
const pgUpgradeTrial: Trial = async (parts) => void (await pgUpgradeCheck({ ...parts, settings }));

async function check(server: LoneServer, trial: Trial, more: object = {}) {
  const host = server.restoreHost();
  const { template, extensions, libraries, catalogBytes: bytes } = await readFacts(host);
  const needs = { template, bytes, extensions: [...extensions], libraries: [...libraries] };
  return (await checkMember(host, { step: 'check', id: 'one', ...TARGET, ...needs, ...more }, trial)).problems;
}

async function journalOf({ dataDir }: Instance): Promise<Journal> {
  const version = { system_id: '', bin_dir: '/' };
  const from = { ...version, major: 14 };
  const to = { ...version, major: 18 };
  return { id: 'one', role: 'primary', stage: 'held', from, to, ...(await outsideDirectories(dataDir)) };
}

describe.skipIf([14, 18].some((version) => binDirOf(version) === undefined))(
  'from 14 to 18',
  { timeout: 500_000 },
  () => {
    test('the check names what is in the way, and leaves nothing behind', async () => {
      const server = await LoneServer.start(14);
      const before = readdirSync(server.dir);
      await server.sql('create table handlers (handler regproc)');
      const [incompatible] = await check(server, pgUpgradeTrial);
      expect(incompatible?.code).toBe(UPGRADE_ERRORS.pgUpgrade.code);
      expect(incompatible?.message).toContain('public.handlers.handler');

      await server.sql('create extension adminpack');
      appendFileSync(`${server.dataDir}/postgresql.conf`, 'vacuum_defer_cleanup_age = 1\n');
      const [setting, extension] = await check(server, pgUpgradeTrial);
      expect(setting?.message).toMatch(/vacuum_defer_cleanup_age.*postgresql\.conf/);
      expect(extension?.message).toContain('extension adminpack');

      const codes = (await check(server, pgUpgradeTrial, { bytes: 1e15, bin_dir: binDirOf(14) })).map(
        ({ code }) => code,
      );
      expect(codes).toEqual([UPGRADE_ERRORS.layout.code, UPGRADE_ERRORS.programs.code]);
      expect(readdirSync(server.dir)).toEqual(before);
    });

    test('the check refuses a release that does not know an internal column option', async () => {
      const server = await LoneServer.start(14);
      await server.sql(`create table "Odd.*" (id int); alter table "Odd.*" alter id set (n_distinct = 5)`);
      expect(await check(server, checkColumnOptions)).toEqual([]);
      await server.sql(
        `update pg_attribute set attoptions = attoptions || '{pg_future=1}' where attrelid = '"Odd.*"'::regclass and attnum = 1`,
      );
      expect(await check(server, checkColumnOptions)).toMatchObject([
        { code: UPGRADE_ERRORS.notReady.code, message: expect.stringContaining('pg_future') },
      ]);
    });

    test('the check refuses a plugin that the new version does not allow', async () => {
      const server = await LoneServer.start(14, undefined, { wal_level: 'logical' });
      expect(await check(server, pgUpgradeTrial, { plugins: ['pgoutput', 'hstore', 'test_decoding'] })).toMatchObject([
        { code: UPGRADE_ERRORS.notReady.code, message: expect.stringContaining('plugin hstore') },
      ]);
    });

    test('a schema that overflows the lock table can be dumped, without settings that replicas would need too', async () => {
      const server = await LoneServer.start(14, undefined, { max_connections: '20', max_locks_per_transaction: '10' });
      await server.sql(`do $$ begin perform set_config('synchronous_commit', 'off', false);
        for n in 1..6000 loop execute format('create table t%s ()', n); commit; end loop; end $$`);
      const lockAll = `do $$ begin for n in 1..6000 loop execute format('lock public.t%s in access share mode', n); end loop; end $$`;
      await expect(server.sql(lockAll)).rejects.toThrow('out of shared memory');
      const old = server.restoreHost();
      const facts = await readFacts(old);
      expect(whyNoRehearsal(facts)).toContain('6000 locks');
      await server.pgCtl('stop');
      const workshop = await Workshop.open(old, facts.template);
      await workshop.withServer(old, old.dataDir, await workshop.options(old, old.dataDir), () =>
        workshop.sql(old, 'postgres', (query) => query(lockAll)),
      );
      const { stdout } = await runTool(old, 'pg_controldata', { args: [old.dataDir] });
      expect(stdout).toMatch(/max_connections setting: +20\n[^]*max_locks_per_xact setting: +10\n/);
    });

    test('the rehearsal copies the entire schema', async () => {
      const server = await startLoneShop(14);
      const problems = await check(server, async (parts) => {
        await pgUpgradeTrial(parts);
        expect(await rehearse({ ...parts, settings }, await readFacts(parts.old))).toMatchObject({ skipped: 0 });
      });
      expect(problems).toEqual([]);
    });

    test('a copy with its own tablespace and WAL directory is linked, and the original can still go back', async () => {
      const server = await startLoneShop(14);
      const dir = scratchDirectory('fast');
      await addTablespace(server, `${dir}/fast`);
      await server.sql("select pg_create_logical_replication_slot('feed', 'pgoutput')");
      const { old, next } = await instancesFor(server.restoreHost(), TARGET);
      const early = await readFacts(old);
      await server.sql('create unlogged table cache as select 1 as value');
      await server.sql("select pg_replication_slot_advance('feed', pg_current_wal_lsn())");
      const facts = await readFacts(old);
      const contents = await portableContents(server);
      await server.pgCtl('stop');
      const checkpoint = { lsn: lsnToText((await controlOf(old, old.dataDir)).checkpointLsn), timeline: 1 };
      await assertDrained(old, facts, checkpoint);
      await expect(assertDrained(old, early, checkpoint)).rejects.toMatchObject({
        problem: { code: UPGRADE_ERRORS.slot.code },
      });
      const copying = `cd "$1" && cp -a "$0" copy && cp -a fast own && ln -sfn "$1/own" copy/pg_tblspc/* &&
      mv copy/pg_wal wal && ln -s "$1/wal" copy/pg_wal`;
      await runChecked(['sh', '-c', copying, old.dataDir, dir]);

      const workshop = await Workshop.open(old, facts.template);
      const journal = await journalOf(old);
      const upgrade = { old, next, workshop, settings, ...placesOf(old.dataDir, 18) };
      await workshop.initdb(next, upgrade.newDir);
      await parkOld(old, journal);
      await pgUpgrade(upgrade);
      await recreateReplication(upgrade, facts);
      expect(readdirSync(`${upgrade.newDir}/pg_replslot`)).toEqual(['feed']);

      const key = Buffer.alloc(32, 1);
      const sender = new Sender(key);
      const copy = { ...next, dataDir: `${dir}/copy` };
      const copyJournal = await journalOf(copy);
      await sender.offer({ dir: upgrade.oldDir, major: 14 }, { dir: upgrade.newDir, major: 18 });
      const linked = await linkEarly(copy, 18);
      await receive(copy, 18, async (name) => unseal(key, name, await sender.part(name)), linked);
      await completeNew(copy, copyJournal, copy.dataDir, settings);
      await switchToNew(copy, copyJournal);
      expect(existsSync(`${dir}/copy.before-18/global/pg_control`)).toBe(false);
      onTestFinished(() => stopServer(copy, copy.dataDir));
      await runTool(copy, 'pg_ctl', { args: ['start', '-D', copy.dataDir, '-l', `${copy.dataDir}/log`] });
      const file = await server.sql("select pg_relation_filepath('receipts') as value", 'shop');
      expect(statSync(`${copy.dataDir}/${file}`).nlink).toBe(2);
      await removeOld(copy, copyJournal);
      expect(await portableContents(server)).toEqual(contents);
      expect(readdirSync(dir)).toEqual(['copy', 'fast', 'own', 'wal']);
      await stopServer(copy, copy.dataDir);

      await revertToOld(old, journal);
      await server.pgCtl('start');
      expect(await portableContents(server)).toEqual(contents);
      expect(await server.sql('table cache')).toBe('1');
      expect(readdirSync(`${dir}/fast`)).toHaveLength(1);
    });
  },
);

test("carrying over PgBouncer's lookup function fires no event trigger", async () => {
  const server = await LoneServer.start();
  await server.sql(authRoleSql('secret') + OLD_LOOKUP_SQL);
  await server.sql(`create table audit (tag text);
    create function note() returns event_trigger language plpgsql as $$ begin insert into public.audit values (tg_tag); end $$;
    create event trigger note on ddl_command_end execute function note()`);
  for (const isHidden of [false, true]) await setLookupHidden(server.restoreHost(), isHidden);
  expect(await server.sql('select count(*) as value from audit')).toBe('0');
});
