// Backups that pgBackRest hides or refuses by default, and drills. A lone server is enough for that.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { coverageOf } from '../../../src/features/repository/coverage.ts';
import { listingOf } from '../../../src/features/backup/archive/listing.ts';
import { planDrill } from '../../../src/features/backup/operations/drill.ts';
import { runDrill } from '../../../src/features/backup/operations/run-drill.ts';
import type { Operation } from '../../../src/features/backup/operations/start.ts';
import { readCatalog } from '../../../src/features/repository/archive-scanner.ts';
import { writeRepository } from '../../../src/features/repository/pgbackrest/repository.ts';
import { deadlineFor, type Instance } from '../../../src/features/copies/instance.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { survey } from '../../../src/features/restore/plan/survey.ts';
import type { RestoreRequest } from '../../../src/features/restore/request.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import { HAS_NEWEST_PGBACKREST, HAS_PGBACKREST, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { archiveInto } from '../../support/lone-repository.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { addTablespace, SHOP, startLoneShop } from '../../support/realistic-database.ts';
import { scratchDirectory } from '../../support/restores.ts';

const target = { kind: 'latest', value: '' } as const;
const ORDERS = 'create table orders as select 1 as value';

async function hostOn(server: LoneServer, program: string, path = server.repository): Promise<Instance> {
  const host = server.restoreHost({}, await server.sql('select system_identifier as value from pg_control_system()'));
  const sources = () => ({ local: { kornak: { backup: { program, repository: { path } } } }, shared: {} });
  return { ...host, context: { ...host.context, sources } };
}

async function ordersIn(host: Instance, request: Partial<RestoreRequest>): Promise<string> {
  onTestFinished(async () => void (await endInspection(host)));
  const copy = await inspect(host, { target, inspect: true, ...request }, () => undefined);
  return valueAt({ host: copy.socket_dir, port: copy.port }, 'table orders');
}

async function read(host: Instance) {
  const input = { settings: settingsFor(host.context.sources()), stanza: 'demo', dir: `${host.context.dir}/reader` };
  const repository = await writeRepository(input, host.member.runAs, deadlineFor(host, 60_000));
  const catalog = await readCatalog(repository, deadlineFor(host, 60_000));
  return { repository, catalog, coverage: coverageOf(catalog) };
}

async function drill(host: Instance, ...queries: readonly string[]) {
  const checks = queries.map((sql) => ({ database: SHOP, sql }));
  const context = { ...host.context, settings: () => ({ processes: 1, drill: { amcheck: true, checks } }) };
  const operation = {
    setup: { context, member: host.member },
    task: { progress: () => undefined },
    deadline: deadlineFor(host, 300_000),
  };
  return runDrill(operation as unknown as Operation, planDrill(await read(host), undefined));
}

const hasBoth = HAS_PGBACKREST && HAS_NEWEST_PGBACKREST;

describe.skipIf(!hasBoth).each(['pgbackrest', NEWEST_PGBACKREST])('with %s', (program) => {
  test('a backup with a bad page is restored, on a timeline that the cluster has left', async () => {
    const server = await LoneServer.start();
    await server.sql(`${ORDERS}; create table junk with (autovacuum_enabled = off) as select generate_series(1, 1000)`);
    const junk = `${server.dataDir}/${await server.sql("select pg_relation_filepath('junk') as value")}`;
    await server.pgCtl('stop');
    await server.run('pg_checksums', '--enable', '--no-sync', server.dataDir);
    writeFileSync(junk, readFileSync(junk).fill(7, 5000, 5010));
    await server.pgCtl('start');
    const run = await archiveInto(server, program);
    await run('backup');
    writeFileSync(`${server.dir}/00000002.history`, '1\t0/100000\tat restore point "early"\n');
    await run('archive-push', `${server.dir}/00000002.history`);
    const host = await hostOn(server, program);

    expect((await read(host)).catalog.backups).toMatchObject([{ hasPageErrors: true }]);
    expect(await ordersIn(host, { timeline: 1 })).toBe('1');
  });

  test('a backup from before a stanza-upgrade is listed, and restored by its label or by a time', async () => {
    const old = await LoneServer.start();
    const run = await archiveInto(old, program);
    await run('backup');
    await old.sql(ORDERS);
    const time = { kind: 'time', value: new Date(Date.now() + 1).toISOString() } as const;
    await old.sql('drop table orders');
    await old.pgCtl('stop');
    const upgraded = await LoneServer.start();
    await (
      await archiveInto(upgraded, program, old.repository)
    )('backup');
    const host = await hostOn(upgraded, program, old.repository);

    const { repository, catalog, coverage } = await read(host);
    const { backups, before_upgrade: earlier = [] } = listingOf(repository, catalog, coverage);
    expect([backups, earlier]).toMatchObject([[{ state: 'ok' }], [{ postgresql_version: 15 }]]);
    const request = { target, backup: earlier[0]?.label };
    expect(await survey(host, request)).toMatchObject({
      route: { backup: { label: request.backup } },
      isSeparate: false,
    });
    const otherVersion = { ...host, binaries: { ...host.binaries, majorVersion: 14 } };
    await expect(survey(otherVersion, request)).rejects.toMatchObject({ problem: { code: 'KN0220' } });
    expect(await ordersIn(host, { target: time })).toBe('1');
  });
});

test.skipIf(!HAS_PGBACKREST)(
  'a drill of the realistic database runs no jobs, and blames a backup only for its own WAL',
  async () => {
    const disk = scratchDirectory();
    const server = await startLoneShop();
    const run = await archiveInto(server);
    await run('backup');
    await addTablespace(server, disk);
    await run('check');
    const host = await hostOn(server, 'pgbackrest');

    const noWorkers = "select count(*) = 0 from pg_stat_activity where backend_type ~ 'cron|logical'";
    expect(
      await drill(host, 'select count(*) = 500 from receipts', noWorkers, 'create table audited_ddl ()'),
    ).toMatchObject({ amcheck: 'passed' });
    expect(readdirSync(disk)).toHaveLength(1);

    const { catalog, coverage } = await read(host);
    const stored = readdirSync(server.repository, { recursive: true, encoding: 'utf8' });
    for (const [segment, code] of [
      [coverage.lastSegment, 'KN0167'],
      [catalog.backups[0]?.startSegment, 'KN0161'],
    ]) {
      const path = `${server.repository}/${stored.find((name) => name.includes(`/${segment}-`))}`;
      writeFileSync(path, readFileSync(path).fill(7, 0, 8));
      await expect(drill(host)).rejects.toMatchObject({ problem: { code } });
    }
  },
);
