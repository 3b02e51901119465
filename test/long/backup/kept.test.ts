// Kept backups with the real pgBackRest. The backup feature runs in this process, on a lone server.
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { archivingCommands } from '../../../src/config/features/backup-commands.ts';
import { Watcher } from '../../../src/features/backup/archive/watcher.ts';
import { type BackupContext, RepositorySetup } from '../../../src/features/backup/member/repository-setup.ts';
import { takeBackup } from '../../../src/features/backup/operations/backup.ts';
import { drill, drillNextKept } from '../../../src/features/backup/operations/drill.ts';
import { expireOnRequest, planBackup } from '../../../src/features/backup/operations/expire.ts';
import { keepBackup, releaseBackups } from '../../../src/features/backup/operations/keep.ts';
import type { Operation } from '../../../src/features/backup/operations/start.ts';
import { verify } from '../../../src/features/backup/operations/verify.ts';
import { statusOf } from '../../../src/features/backup/report.ts';
import { runPgBackRest } from '../../../src/features/repository/pgbackrest/run.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import type { BackupType } from '../../../src/features/repository/status.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import { memoryKeys } from '../../process/backup/a-member.ts';
import { HAS_NEWEST_PGBACKREST, HAS_PGBACKREST, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { LoneServer, TASK, valueAt } from '../../support/lone-server.ts';
import { lacksVersion } from '../../support/major-upgrade.ts';

const failure = (code: string) => ({ problem: { code } });

async function backedUp(server: LoneServer, program: string, retention: object, path = server.repository) {
  const host = server.restoreHost({}, await server.sql('select system_identifier as value from pg_control_system()'));
  const configure = (wanted: object): void => {
    const sources = { local: { kornak: { backup: { program, repository: { path }, retention: wanted } } }, shared: {} };
    const settings = settingsFor(sources);
    Object.assign(host.context, { sources: () => sources, settings: () => settings });
  };
  configure(retention);
  const view = { ...host.context.cluster().view, members: [] };
  Object.assign(host.member, {
    stateDir: server.dir,
    configPaths: [],
    status: () => ({ isPrimary: true, isLeader: true, state: 'running' }),
  });
  const context = {
    ...host.context,
    settings: () => (host.context as unknown as BackupContext).settings(),
    cluster: () => ({ view, isCurrent: true }),
    keys: memoryKeys(),
    operations: { list: () => [] },
  } as unknown as BackupContext;
  const setup = new RepositorySetup(context, host.member);
  const watcher = new Watcher(setup);
  const task = { ...TASK, child: (_: unknown, work: (child: object) => unknown) => work(TASK) };
  const operation = { setup, watcher, task, deadline: setup.deadline(600_000) } as unknown as Operation;
  const pgbackrest = async (command: string, ...args: readonly string[]) =>
    runPgBackRest(await setup.repository(), {
      command,
      args,
      env: await setup.loginEnvironment(),
      deadline: operation.deadline,
    });
  await pgbackrest(path === server.repository ? 'stanza-create' : 'stanza-upgrade');
  await server.sql(`alter system set archive_command = $q$${archivingCommands(context.dir).archive_command}$q$`);
  await server.sql('create table orders (id serial)');
  await server.pgCtl('restart');
  onTestFinished(async () => void (await endInspection(host)));
  return {
    host,
    operation,
    configure,
    pgbackrest,
    listing: async () => (await watcher.inspect()).listing,
    /** Adds an order first. */
    async backUp(type: BackupType = 'full', name?: string) {
      await server.sql('insert into orders default values');
      const result = await takeBackup(operation, {
        type,
        keep: name === undefined ? undefined : { name, until: null },
      });
      return { ...result, label: result.backup.label };
    },
    async problems() {
      await watcher.inspect();
      return statusOf([
        operation,
        { setup: new RepositorySetup(context, host.member, 'second'), watcher },
      ]).problems.map(({ code }) => code);
    },
    async ordersIn(value: string) {
      await endInspection(host);
      const copy = await inspect(host, { target: { kind: 'backup', value }, inspect: true }, () => undefined);
      return Number(await valueAt({ host: copy.socket_dir, port: copy.port }, 'select count(*) as value from orders'));
    },
  };
}

async function twoPromotions(server: LoneServer): Promise<void> {
  for (let count = 0; count < 2; count += 1) {
    writeFileSync(`${server.dataDir}/standby.signal`, '', { mode: 0o666 });
    await server.pgCtl('restart');
    await server.pgCtl('promote');
  }
}

const isSkipped = !HAS_PGBACKREST || !HAS_NEWEST_PGBACKREST || lacksVersion(14, 15);

describe.skipIf(isSkipped).each(['pgbackrest', NEWEST_PGBACKREST])('with %s', { timeout: 600_000 }, (program) => {
  test('a kept backup outlives its neighbours, its history file, its settings and its major version', async () => {
    const server = await LoneServer.start(14);
    const old = await backedUp(server, program, { full: 1, yearly: 7 });
    await twoPromotions(server);
    const full = await old.backUp();
    const diff = await old.backUp('diff');
    const incr = await old.backUp('incr', 'ревизия');
    const after = await old.backUp('incr');
    await twoPromotions(server);
    old.configure({ full: 1 });
    expect((await planBackup(old.operation, 'full')).expires).toEqual([after.label]);
    const last = await old.backUp();
    expect(last.expired).toEqual([after.label]);
    await old.pgbackrest('expire');
    const passed = { state: 'ok', end_only: true, timeline: 3 };
    expect(await old.listing()).toMatchObject({
      gaps: [],
      restorable: [{ backups: [last.label] }],
      backups: [passed, passed, passed, { timeline: 5 }],
    });
    expect(readdirSync(`${server.repository}/archive/demo/14-1`).toSorted()).toEqual([
      '0000000300000000',
      '00000005.history',
      '0000000500000000',
    ]);
    expect(await old.ordersIn('ревизия')).toBe(3);
    await expect(expireOnRequest(old.operation, { label: diff.label })).rejects.toMatchObject(failure('KN0155'));
    await expect(expireOnRequest(old.operation, { label: last.label })).rejects.toMatchObject(failure('KN0147'));
    await expect(old.backUp('full', 'ревизия')).rejects.toMatchObject(failure('KN0154'));
    expect(await old.problems()).toEqual([]);
    await server.pgCtl('stop');

    const { operation, host, ...next } = await backedUp(
      await LoneServer.start(15),
      program,
      { full: 1 },
      server.repository,
    );
    expect((await next.backUp()).expired).toEqual([last.label]);
    await expect(next.ordersIn('ревизия')).rejects.toMatchObject({
      problem: { hint: expect.stringContaining('postgresql-14') as string },
    });
    expect(await drillNextKept(operation)).toMatchObject({
      label: full.label,
      not_started: expect.any(String) as string,
    });
    expect(await drillNextKept(operation)).toMatchObject({ label: incr.label });
    expect(await verify(operation)).toMatchObject({ backups: 4 });
    renameSync(`${server.repository}/archive/demo/14-1`, `${server.dir}/14-1`);
    expect(await next.problems()).toEqual(['KN0157']);
    renameSync(`${server.dir}/14-1`, `${server.repository}/archive/demo/14-1`);
    Object.assign(host.member, { binDir: old.host.member.binDir });
    expect(await next.ordersIn(full.label)).toBe(1);

    expect((await releaseBackups(operation, { name: 'ревизия', isDryRun: true })).expires).toEqual([
      diff.label,
      incr.label,
    ]);
    expect((await releaseBackups(operation, { isDryRun: false })).expires).toEqual([]);
    await releaseBackups(operation, { name: 'ревизия', isDryRun: false });
    expect((await expireOnRequest(operation, {})).expired).toEqual([full.label, diff.label, incr.label]);
    expect(readdirSync(`${server.repository}/archive/demo`)).not.toContain('14-1');
    expect(await next.problems()).toEqual([]);
  });

  test('lost marks stop the expiry, and a damaged or vanished backup is reported', async () => {
    const server = await LoneServer.start();
    const { operation, ...pg } = await backedUp(server, program, { full: 1 });
    const { label } = await pg.backUp('full', 'audit');
    for (const text of ['{"version":2}', '', '{"version":1,"marks":[]}']) {
      await pg.pgbackrest('annotate', `--set=${label}`, `--annotation=kornak-keep=${text}`);
      expect((await pg.backUp()).expired).toEqual([]);
      expect(await pg.problems()).toContain('KN0156');
    }
    await keepBackup(operation, { label, name: 'audit', until: null });
    expect((await expireOnRequest(operation, {})).expired).toHaveLength(2);
    expect(await drill(operation, { label })).not.toHaveProperty('not_started');
    expect((await pg.listing()).backups[0]?.verified_at).toBeDefined();
    expect(await pg.problems()).toEqual([]);

    const dir = `${server.repository}/backup/demo/${label}`;
    renameSync(`${dir}/backup.manifest`, `${server.dir}/manifest`);
    await expect(expireOnRequest(operation, {})).rejects.toMatchObject(failure('KN0157'));
    renameSync(`${server.dir}/manifest`, `${dir}/backup.manifest`);
    await keepBackup(operation, { label, name: 'audit', until: null });
    await expireOnRequest(operation, {});
    expect(await pg.ordersIn('audit')).toBe(1);
    const shorter = { label, name: 'audit', until: '2999-01-01T00:00:00Z' };
    await expect(keepBackup(operation, shorter)).rejects.toMatchObject(failure('KN0159'));

    writeFileSync(`${dir}/bundle/1`, readFileSync(`${dir}/bundle/1`).fill(7, 0, 5_000));
    await expect(drillNextKept(operation)).rejects.toMatchObject(failure('KN0128'));
    expect(await pg.problems()).toEqual(['KN0157', 'KN0158']);
    rmSync(dir, { recursive: true });
    expect(await releaseBackups(operation, { name: 'audit', isDryRun: false })).toMatchObject({ gone: [label] });
    expect(await pg.problems()).toEqual([]);

    const other = await pg.backUp('diff', 'other');
    await keepBackup(operation, { label: other.label, name: 'third', until: null });
    await pg.pgbackrest('expire', `--set=${other.label}`);
    await expect(releaseBackups(operation, { name: 'other', isDryRun: false })).rejects.toMatchObject(
      failure('KN0157'),
    );
    expect(await pg.problems()).toEqual(['KN0157']);
  });

  test("without marks, the expiry deletes what pgBackRest's own retention would, and writes none", async () => {
    const server = await LoneServer.start();
    const pg = await backedUp(server, program, { full: 2, diff: 1 });
    const taken = [];
    for (const type of ['full', 'diff', 'diff', 'full', 'full'] as const) taken.push(await pg.backUp(type));
    const [full, one, two] = taken.map(({ label }) => label);
    expect(taken.map(({ expired }) => expired)).toEqual([[], [], [one], [two], [full]]);
    const log = await pg.pgbackrest('info', '--output=json');
    expect(log).not.toContain('kornak-keep');
    const { catalog } = await pg.operation.watcher.inspect();
    expect(catalog.archiveEnds?.[0]).toBe(catalog.backups[0]?.startSegment);
  });
});
