// Two members can have different versions of the segment in which a failover happened. Real PostgreSQL and pgBackRest, with one server running at a time.
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { archivingCommands, BACKUP_SCRIPTS } from '../../../src/config/features/backup-commands.ts';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import { archivePairScript } from '../../../src/features/backup/member/pair-scripts.ts';
import {
  CLONED,
  PAIR_SCRIPTS,
  restoreWalScript,
  SECOND,
  wrapperScript,
} from '../../../src/features/backup/member/scripts.ts';
import { DEBIAN_MAJOR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { HAS_NEWEST_PGBACKREST, HAS_PGBACKREST, NEWEST_PGBACKREST } from '../../support/backups.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { eventually } from '../../support/real-clock.ts';

const WAIT_MS = 30_000;

class Failovers {
  readonly bench = new PostgresBench();
  readonly settings: ServerSettings;
  readonly #repositories: readonly string[];
  readonly #program: string;
  #rows = 0;

  constructor(repositories = 1, program = 'pgbackrest') {
    this.#program = program;
    onTestFinished(() => this.bench.close());
    this.#repositories = ['', SECOND].slice(0, repositories);
    const parameters = {
      ...SETTINGS.parameters,
      wal_keep_size: '16MB',
      unix_socket_directories: this.bench.directory('sockets'),
    };
    this.settings = { ...SETTINGS, parameters };
    for (const below of this.#repositories) this.bench.directory(`repository${below}`);
  }

  get rows(): number {
    return this.#rows;
  }

  dirOf({ options }: PostgresMember, below = ''): string {
    return join(this.bench.dir, `${options.memberName}-backup`, below);
  }

  async member(name: string): Promise<PostgresMember> {
    const dir = this.bench.directory(`${name}-backup`);
    const member = await this.bench.member(name, { archiving: () => archivingCommands(dir) });
    for (const below of ['conf.d', SECOND, `${SECOND}/conf.d`]) this.bench.directory(`${name}-backup/${below}`);
    this.writeScripts(member, 'shop');
    return member;
  }

  writeScripts(member: PostgresMember, stanza: string): void {
    const { dataDir, port } = member.options;
    for (const below of this.#repositories) {
      const dir = this.dirOf(member, below);
      const place = { dir, stanza, program: this.#program };
      const config = `[global]\nrepo1-path=${this.bench.dir}/repository${below}\nlock-path=${dir}/lock\nspool-path=${dir}/spool
archive-async=y\nlog-level-file=off\nstart-fast=y\ncompress-type=lz4\nrepo1-bundle=y\nexpire-auto=n
[${stanza}]\npg1-path=${dataDir}\npg1-port=${port}\npg1-socket-path=${this.bench.dir}/sockets\n`;
      const isPaired = this.#repositories.length === 2 && below === '';
      const wrapper = wrapperScript(place, { keepWalBytes: 2 ** 32, queueMaxBytes: 0 }, isPaired);
      writeFileSync(join(dir, 'pgbackrest.conf'), config);
      writeFileSync(join(dir, BACKUP_SCRIPTS.pgbackrest), wrapper);
      writeFileSync(join(dir, BACKUP_SCRIPTS.restoreWal), restoreWalScript(place, dataDir));
      writeFileSync(join(dir, PAIR_SCRIPTS.archive), archivePairScript(dir, stanza, 2 ** 32));
    }
  }

  async pgbackrest(member: PostgresMember, ...args: readonly string[]): Promise<void> {
    for (const below of this.#repositories)
      await runChecked([...AS_POSTGRES, 'sh', join(this.dirOf(member, below), BACKUP_SCRIPTS.pgbackrest), ...args]);
  }

  async insert(primary: PostgresMember): Promise<void> {
    this.#rows += 100;
    await primary.sql('INSERT INTO sales SELECT generate_series(1, 100)');
  }

  async replay(standby: PostgresMember): Promise<void> {
    // On a busy machine, its restore_command would otherwise give up too soon.
    writeFileSync(join(this.dirOf(standby), CLONED), '');
    await standby.done({ kind: 'startStandby', follow: undefined, settings: this.settings });
    await eventually('the rows arrive', async () => (await rowsOn(standby)) === this.#rows, WAIT_MS);
  }

  async restoredRows(source: PostgresMember): Promise<number> {
    await source.server.kill(5_000);
    const copy = await this.bench.member('copy');
    const { dataDir, port } = copy.options;
    const wrapper = join(this.dirOf(source, this.#repositories.at(-1)), BACKUP_SCRIPTS.pgbackrest);
    const restore = ['restore', `--pg1-path=${dataDir}`, '--archive-mode=off'];
    await runChecked([...AS_POSTGRES, 'sh', wrapper, ...restore]);
    const start = ['start', '-w', '-D', dataDir, '-l', `${dataDir}.log`, '-o', `-p ${port}`];
    await runChecked([...AS_POSTGRES, `${binDirOf(DEBIAN_MAJOR)}/pg_ctl`, ...start]);
    const isPromoted = async () => (await copy.sql('SELECT pg_is_in_recovery() AS is'))[0]?.['is'] === false;
    await eventually('the restore ends', isPromoted, WAIT_MS);
    return rowsOn(copy);
  }
}

/** Leaves what a standby has on its disk when it loses power at this moment. */
async function copyData(from: PostgresMember, to: PostgresMember): Promise<void> {
  await runChecked(['cp', '-a', from.options.dataDir, to.options.dataDir]);
  rmSync(join(to.options.dataDir, 'postmaster.pid'), { force: true });
}

async function rowsOn(member: PostgresMember): Promise<number> {
  return Number((await member.sql('SELECT count(*) FROM sales'))[0]?.['count']);
}

const statusOf = ({ options }: PostgresMember, file: string): string =>
  join(options.dataDir, 'pg_wal/archive_status', file);

async function switchWal(primary: PostgresMember): Promise<string> {
  const rows = await primary.sql(
    "SELECT pg_create_restore_point('test')",
    'SELECT pg_walfile_name(pg_switch_wal()) AS name',
  );
  return String(rows[0]?.['name']);
}

async function archives(primary: PostgresMember): Promise<string> {
  const name = await switchWal(primary);
  const status = statusOf(primary, '');
  await eventually(`${name} is archived`, () => !readdirSync(status).some((each) => each.endsWith('.ready')), WAIT_MS);
  return name;
}

/** c replaces a, and later b replaces c. `archiveRival` puts a's version of the segment into the archive. */
async function failTwice(
  it: Failovers,
  isBehind: boolean,
  archiveRival: (a: PostgresMember, path: string) => Promise<unknown>,
): Promise<{ b: PostgresMember; segment: string; own: Buffer }> {
  const { settings } = it;
  const a = await it.member('a');
  const b = await it.member('b');
  const c = await it.member('c');
  await a.done({ kind: 'bootstrap', settings });
  await a.done({ kind: 'startPrimary', settings });
  await it.pgbackrest(a, 'stanza-create');
  await a.sql('CREATE TABLE sales (n int)');
  await it.pgbackrest(a, 'backup');
  await it.insert(a);
  const segment = String((await a.sql('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name'))[0]?.['name']);
  await a.server.kill(5_000);
  await copyData(a, b);
  if (isBehind) {
    await a.done({ kind: 'startPrimary', settings });
    await it.insert(a);
    await a.server.kill(5_000);
  }
  await copyData(a, c);

  await it.replay(c);
  await c.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings });
  await it.insert(c);
  await archives(c);
  await it.insert(c);
  await archives(c);
  await c.server.kill(5_000);

  await a.done({ kind: 'startPrimary', settings });
  await a.sql('INSERT INTO sales VALUES (-1)');
  await archiveRival(a, join(a.options.dataDir, 'pg_wal', segment));
  await a.server.kill(5_000);

  await it.replay(b);
  // b has read the rest of that segment from the new timeline's file, so nothing has marked its own as done.
  const own = readFileSync(join(b.options.dataDir, 'pg_wal', segment));
  expect(existsSync(statusOf(b, `${segment}.done`))).toBe(false);
  await b.done({ kind: 'promote', term: 3, aboveTimeline: 2, settings });
  await it.insert(b);
  // A checkpoint marks old segments without a status as ready.
  await switchWal(b);
  await b.sql('CHECKPOINT');
  expect(readdirSync(statusOf(b, ''))).toContain(`${segment}.ready`);
  return { b, segment, own };
}

test.skipIf(!HAS_PGBACKREST || !HAS_NEWEST_PGBACKREST).each([
  ['with all WAL up to the switch', false, 1, 'pgbackrest'],
  ['with less WAL, two repositories and the newest pgBackRest', true, 2, NEWEST_PGBACKREST],
])('a former standby %s keeps archiving, and a restore has every row', async (_, isBehind, repositories, program) => {
  const it = new Failovers(repositories, program);
  const { b, segment, own } = await failTwice(it, isBehind, archives);
  await archives(b).catch((error: unknown) => {
    const log = readFileSync(join(b.options.stateDir, 'postgres.log'), 'utf8');
    throw new Error(log.slice(-2_000), { cause: error });
  });
  expect(readFileSync(join(it.dirOf(b), 'archive-conflicts', segment)).equals(own)).toBe(true);
  expect(await it.restoredRows(b)).toBe(it.rows);
});

test.skipIf(!HAS_PGBACKREST)(
  'a version that differs before the switch is reported, and a new stanza ends the conflict',
  async () => {
    const it = new Failovers();
    const { b, segment } = await failTwice(it, false, async (a, path) => {
      const foreign = readFileSync(path).fill('another cluster', 64, 128);
      const copy = join(it.bench.directory('foreign'), path.slice(-24));
      writeFileSync(copy, foreign);
      await it.pgbackrest(a, '--no-archive-async', 'archive-push', copy);
    });
    await switchWal(b);
    const failures = async () =>
      Number((await b.sql('SELECT failed_count FROM pg_stat_archiver'))[0]?.['failed_count']);
    await eventually('PostgreSQL has retried', async () => (await failures()) >= 3, WAIT_MS);
    expect(existsSync(statusOf(b, `${segment}.ready`))).toBe(true);
    expect(existsSync(join(it.dirOf(b), 'archive-conflicts', segment))).toBe(false);
    const log = readFileSync(join(b.options.stateDir, 'postgres.log'), 'utf8');
    expect(log).toMatch(new RegExp(`${segment}' already exists .* with a different checksum`));

    it.writeScripts(b, 'shop2');
    await it.pgbackrest(b, 'stanza-create');
    await archives(b);
    await it.pgbackrest(b, 'backup');
    expect(await it.restoredRows(b)).toBe(it.rows);
  },
);
