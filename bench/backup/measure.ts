// Compares `kornakctl backup create` and `kornakctl restore` with pgBackRest run by hand, with the same configuration.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { bootstrapWithBackups } from '../../lab/backup/repository.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { PASSWORDS } from '../../src/local/cluster/member.ts';
import { DEBIAN_BIN_DIR, PRODUCTS } from '../../src/local/cluster/product.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { argumentsOf } from '../../src/local/process/processes.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { BenchCluster } from '../cluster.ts';
import { memoryOf } from '../cost/process-cost.ts';
import { secondsText, summarise, summaryToText } from '../summary.ts';
import { measureFailoverDelay } from './failover.ts';
import type { BackupOrder } from './order.ts';

const ALLOWED = { share: 1.1, extraMs: 3_000 };
const PATIENCE_MS = 600_000;
const SAMPLE_MS = 200;
/** A table of about 50 MB. Each row has 32 random hexadecimal digits and 900 bytes that compress well. */
const FILL = "as select n, md5(random()::text), repeat('x', 900) from generate_series(1, 50000) as n";

function login({ port }: Member): NodeJS.ProcessEnv {
  return { PGHOST: '127.0.0.1', PGPORT: String(port), PGUSER: 'postgres', PGPASSWORD: PASSWORDS.superuser };
}

function pgbackrest(member: Member, ...args: readonly string[]): Promise<string> {
  const dir = `${member.dataDir}.kornak/features/backup`;
  const config = [`--config=${dir}/pgbackrest.conf`, `--config-include-path=${dir}/conf.d`, '--stanza=bench'];
  return runChecked([...AS_POSTGRES, 'pgbackrest', ...config, ...args], { env: login(member) });
}

async function kornakctl(member: Member, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await member.ctl(...args);
  if (code !== 0) throw new Error(`kornakctl ${args.join(' ')} failed: ${stdout}${stderr}`);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Waits until backups are set up and all WAL is archived, so that no run pays for the work before it. */
async function settle(member: Member): Promise<void> {
  await member.sql('checkpoint');
  await member.sql('select pg_switch_wal()');
  const isSettled = async (): Promise<boolean> => {
    const waiting = await member.sql("select from pg_ls_archive_statusdir() where name like '%.ready'");
    return waiting.length === 0 && (await member.api('/kornak/backup/backups')).status === 200;
  };
  await until('the archive is up to date', isSettled, PATIENCE_MS);
  await runChecked(['sync', '--file-system', member.dataDir]);
}

async function growTo(member: Member, sizeMb: number): Promise<void> {
  const sizeOf = async (): Promise<number> =>
    Number((await member.sql("select pg_database_size('postgres') / 2 ^ 20 as mb"))[0]?.['mb']);
  for (let size = await sizeOf(); size < sizeMb; size = await sizeOf()) {
    const table = `t${Math.round(size)}`;
    // Otherwise autovacuum would write as much WAL again, during whichever run it happens to hit.
    const statements = ['-c', `create table ${table} ${FILL}`, '-c', `vacuum (freeze, analyze) ${table}`];
    await runChecked([`${DEBIAN_BIN_DIR}/psql`, '-X', '-v', 'ON_ERROR_STOP=1', ...statements], { env: login(member) });
  }
}

/** Until the restored server accepts writes. */
async function restoreByHand(member: Member): Promise<number> {
  const [dir, [port]] = [join(member.dir, 'by-hand'), await freePorts(1)];
  const pgCtl = (...args: readonly string[]) =>
    runChecked([...AS_POSTGRES, `${DEBIAN_BIN_DIR}/pg_ctl`, '-D', dir, ...args]);
  const isPrimary = async (): Promise<boolean> => {
    const query = [`${DEBIAN_BIN_DIR}/psql`, '-XAtc', 'select pg_is_in_recovery()', '-p', String(port)];
    return (await runChecked(query, { env: login(member) })).trim() === 'f';
  };
  try {
    return await timed(async () => {
      await pgbackrest(member, 'restore', `--pg1-path=${dir}`, `--spool-path=${dir}.spool`, '--archive-mode=off');
      await pgCtl('-o', `-p ${port}`, '-l', `${dir}.log`, '-w', 'start');
      await until('the restored server accepts writes', isPrimary, PATIENCE_MS);
    });
  } finally {
    await pgCtl('-m', 'immediate', 'stop').catch(() => undefined);
    await rm(dir, { recursive: true, force: true });
  }
}

/** Times the work, and samples the resident memory of the agent and the feature host. */
async function withMemory(member: Member, work: () => Promise<unknown>): Promise<{ ms: number; peakMiB: number }> {
  const host = member.processes().jobs.find(({ pid }) => argumentsOf(pid).some((each) => each.endsWith('features.js')));
  let peakMiB = 0;
  const sample = async (): Promise<void> => {
    const [agent, features] = await Promise.all([memoryOf(member.agentPid), memoryOf(host?.pid)]);
    peakMiB = Math.max(peakMiB, agent.rssMiB + features.rssMiB);
  };
  const timer = setInterval(() => void sample(), SAMPLE_MS);
  const ms = await timed(work).finally(() => clearInterval(timer));
  return { ms, peakMiB };
}

const STEPS = {
  backup: {
    byHand: (member: Member) => timed(() => pgbackrest(member, 'backup', '--type=full', '--expire-auto')),
    command: ['backup', 'create'],
  },
  restore: { byHand: restoreByHand, command: ['restore', '--latest', '--force'] },
};

/** Returns whether Kornak stayed within the allowance. */
async function compare(
  member: Member,
  step: keyof typeof STEPS,
  sizeMb: number,
  { runs, journal, say }: BackupOrder,
): Promise<boolean> {
  const rows = [];
  for (let run = 0; run < runs; run += 1) {
    await settle(member);
    const byHandMs = await STEPS[step].byHand(member);
    await settle(member);
    const { ms: kornakMs, peakMiB } = await withMemory(member, () => kornakctl(member, ...STEPS[step].command));
    await runChecked(['sh', '-c', 'rm -rf "$0".before-restore-*', member.dataDir]);
    rows.push({ byHandMs, kornakMs, peakMiB });
    journal.add('backup', PRODUCTS.kornak, { step, sizeMb, byHandMs, kornakMs, peakMiB });
  }
  const [byHand, kornak] = [summarise(rows.map((row) => row.byHandMs)), summarise(rows.map((row) => row.kornakMs))];
  const allowedMs = byHand.median * ALLOWED.share + ALLOWED.extraMs;
  const peakMiB = Math.round(Math.max(...rows.map((row) => row.peakMiB)));
  say(
    `${step}, ${sizeMb} MB: by hand ${summaryToText(byHand)}; Kornak ${summaryToText(kornak)}; allowed ${secondsText(allowedMs)}; agent and feature host ${peakMiB} MiB`,
  );
  return kornak.median <= allowedMs;
}

/** Returns whether Kornak stayed within the allowance. */
async function measureTimes(order: BackupOrder): Promise<boolean> {
  const cluster = await BenchCluster.prepare({
    product: 'kornak',
    mode: 'off',
    members: 1,
    etcdMembers: 1,
    dcs: { kornak: { leader_ttl: 20 } },
  });
  const verdicts: boolean[] = [];
  try {
    await bootstrapWithBackups(cluster);
    cluster.startAll();
    const member = await cluster.ready();
    for (const sizeMb of order.sizes) {
      await growTo(member, sizeMb);
      for (const step of ['backup', 'restore'] as const) verdicts.push(await compare(member, step, sizeMb, order));
    }
  } finally {
    await cluster.stop();
  }
  return !verdicts.includes(false);
}

const PARTS = {
  times: { measure: measureTimes, failure: 'Kornak took more than 10% plus 3 s longer than pgBackRest by hand' },
  failover: { measure: measureFailoverDelay, failure: 'a hanging repository delayed the failover by more than 1 s' },
};
export const BACKUP_PARTS = Object.keys(PARTS);

/** `only` names parts; empty: all. */
export async function measureBackup(order: BackupOrder, only: readonly string[]): Promise<void> {
  const failures: string[] = [];
  for (const [name, { measure, failure }] of Object.entries(PARTS))
    if ((only.length === 0 || only.includes(name)) && !(await measure(order))) failures.push(failure);
  if (failures.length > 0) throw new Error(failures.join('; '));
}
