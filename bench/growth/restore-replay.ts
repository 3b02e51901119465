// A restore with much WAL to replay, after the only member has lost its data: Kornak against pgBackRest and PostgreSQL
// by hand. Each is timed until the server accepts writes.
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { removeTree } from '../../src/system/file-tree.ts';
import { readIfPresent } from '../../src/system/write-file.ts';
import { BenchCluster } from '../cluster.ts';
import { type GrowthParts, record, type Trial } from './trial.ts';

type Prefetch = 'off' | 'on';

const SLOW_MS = 1_800_000;
const LEASE_S = 20;
const TARGET = 'end';
/** The table has about a quarter of the size of the WAL. */
const ROWS_PER_MB = 500;
/** Each update changes this fraction of the rows, spread over the table. */
const SLICES = 16;
const VERSIONS = 'select sum(version)::text as sum from accounts';

export const RESTORE_REPLAY_PARTS: GrowthParts = {
  replay: { unit: 'MB of WAL', sizes: [200, 2048], measure: (trial) => measure(trial, ['off']) },
  'replay-prefetch': { unit: 'MB of WAL', sizes: [2048], measure: (trial) => measure(trial, ['off', 'on']) },
};

async function measure(trial: Trial, variants: readonly Prefetch[]): Promise<void> {
  const dcs = { kornak: { leader_ttl: LEASE_S } };
  const cluster = await BenchCluster.prepare({ product: 'kornak', mode: 'off', members: 1, etcdMembers: 1, dcs });
  try {
    await bootstrapWithBackups(cluster);
    cluster.startAll();
    const member = await cluster.ready();
    const expected = await writeHistory(member, trial.size);
    const verify = async (): Promise<void> => {
      if ((await versionsOn(member)) !== expected) throw new Error('the restored data lacks some updates');
    };
    for (let run = 0; run < trial.runs; run += 1)
      for (const prefetch of variants) {
        member.signal('SIGTERM');
        await member.exited(SLOW_MS);
        await removeTree(member.dataDir);
        const byHandMs = await restoreByHand(member, prefetch, verify);
        await startAgent(member, prefetch);
        const kornak = await restoreWithKornak(member);
        await verify();
        record(trial, `recovery_prefetch ${prefetch}`, { byHandMs, ...kornak, ratio: kornak.kornakMs / byHandMs });
      }
  } finally {
    await cluster.stop();
  }
}

function kornakctl(member: Member, ...args: readonly string[]): Promise<string> {
  return runChecked(member.product.ctl(member.file, ...args), { timeoutMs: SLOW_MS });
}

async function versionsOn(member: Member): Promise<unknown> {
  return (await member.sql(VERSIONS, [], SLOW_MS))[0]?.['sum'];
}

/** Takes a backup, and archives that much WAL after it. Returns what `versionsOn` must find after a restore. */
async function writeHistory(member: Member, walMb: number): Promise<unknown> {
  const sql = (statement: string) => member.sql(statement, [], SLOW_MS);
  const writtenMb = async () => Number((await sql("select (pg_current_wal_lsn() - '0/0') / 2 ^ 20 as mb"))[0]?.['mb']);
  await sql('create table accounts (id int primary key, version int, note text)');
  await sql(
    `insert into accounts select n, 0, repeat(md5(n::text), 14) from generate_series(1, ${walMb * ROWS_PER_MB}) n`,
  );
  await until('backups are ready', async () => (await member.api('/kornak/backup/backups')).status === 200);
  await kornakctl(member, 'backup', 'create');
  const endMb = (await writtenMb()) + walMb;
  for (let round = 0; (await writtenMb()) < endMb; round += 1)
    await sql(`update accounts set version = version + 1, note = repeat(md5(id || '-' || version), 14)
      where id % ${SLICES} = ${round % SLICES}`);
  await sql(`select pg_create_restore_point('${TARGET}')`);
  await sql('select pg_switch_wal()');
  const waiting = "select from pg_ls_archive_statusdir() where name like '%.ready'";
  await until('all WAL is archived', async () => (await sql(waiting)).length === 0, SLOW_MS);
  return versionsOn(member);
}

/** With all cores, asynchronous fetching of WAL, a quarter of the memory, and no restartpoint. */
async function restoreByHand(member: Member, prefetch: Prefetch, verify: () => Promise<void>): Promise<number> {
  const dir = join(member.dir, 'by-hand');
  const config = `${member.dataDir}.kornak/features/backup`;
  const run = (...command: readonly string[]) => runChecked([...AS_POSTGRES, ...command], { timeoutMs: SLOW_MS });
  const pgCtl = (...args: readonly string[]) => run(`${DEBIAN_BIN_DIR}/pg_ctl`, '-D', dir, ...args);
  const settings = [
    `--shared_buffers=${Math.floor(totalmem() / 4 / 2 ** 20)}MB --max_wal_size=16GB --checkpoint_timeout=30min`,
    `--recovery_prefetch=${prefetch} --hba_file=${dir}/pg_hba.conf --ident_file=${dir}/pg_ident.conf`,
  ];
  const repository = [`--config=${config}/pgbackrest.conf`, `--config-include-path=${config}/conf.d`, '--stanza=bench'];
  const places = [`--pg1-path=${dir}`, `--spool-path=${dir}.spool`, `--process-max=${availableParallelism()}`];
  const target = ['--type=name', `--target=${TARGET}`, '--target-action=promote', '--target-timeline=current'];
  const isOpen = async () => (await readIfPresent(`${dir}.log`))?.includes('ready to accept connections');
  await runChecked(['sync', '--file-system', member.dir]);
  const startMs = performance.now();
  try {
    await run('pgbackrest', ...repository, ...places, ...target, '--archive-mode=off', 'restore');
    await pgCtl('-o', settings.join(' '), '-l', `${dir}.log`, '-w', 'start');
    await until('the restored server accepts writes', isOpen, SLOW_MS);
    const tookMs = performance.now() - startMs;
    await verify();
    return tookMs;
  } finally {
    await pgCtl('-m', 'immediate', 'stop').catch(() => undefined);
    for (const suffix of ['', '.log', '.spool']) await removeTree(dir + suffix);
  }
}

/** Also outlasts the leases and grants of the previous agent, which are no part of the restore. */
async function startAgent(member: Member, prefetch: Prefetch): Promise<void> {
  await member.edit({ postgresql: { parameters: { recovery_prefetch: prefetch } } });
  member.start();
  await until('the agent answers', async () => (await member.api('/kornak/restore/status')).status === 200);
  await sleep(LEASE_S * 1_000 + 1_000);
}

/** `commandMs` also includes the checks that follow the start. */
async function restoreWithKornak(member: Member) {
  await runChecked(['sync', '--file-system', member.dir]);
  const startMs = performance.now();
  let hasEnded = false;
  const elapsedMs = (): number => performance.now() - startMs;
  const command = kornakctl(member, 'restore', '--force', '--to-name', TARGET, '--timeline', '1');
  const isOpen = async () => hasEnded || (await readIfPresent(`${member.dataDir}/postmaster.pid`))?.includes('ready');
  const [kornakMs, commandMs] = await Promise.all([
    until('the restored server accepts writes', isOpen, SLOW_MS).then(elapsedMs),
    command.finally(() => (hasEnded = true)).then(elapsedMs),
  ]);
  return { kornakMs, commandMs };
}
