// The memory limit, the crash record and the lock table, on a server without an agent.
import { readFileSync, symlinkSync } from 'node:fs';
import { Client } from 'pg';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { SessionMemoryLimit } from '../../../src/core/settings/session-memory.ts';
import { workloadFacts } from '../../../src/features/health/facts/workload.ts';
import { textFactsSql } from '../../../src/features/upgrade/check/text-support.ts';
import { findServerOwner } from '../../../src/local/process/postgres-account.ts';
import { until } from '../../../src/local/wait.ts';
import { MemoryLimiter } from '../../../src/postgres/jobs/server/memory-limiter.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { CrashWatch } from '../../../src/postgres/observe/health/crash-watch.ts';
import { ServerProbe } from '../../../src/postgres/observe/health/server-probe.ts';
import { SqlConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { STATUS_QUERY } from '../../../src/postgres/observe/status/status-query.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { dataLimit, readProcess } from '../../../src/system/process-table.ts';
import { LoneServer, withQuery } from '../../support/lone-server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { realClock as clock } from '../../support/real-clock.ts';

const LIMIT = 150 * 2 ** 20;
const GREEDY = "select length(repeat(repeat('x', 1000000), 160)) as value";

async function setUp(version?: number) {
  const server = await LoneServer.start(version, undefined, {
    cluster_name: 'main',
    archive_command: 'ulimit -d > ../seen',
  });
  const session = new Client({ ...server.target, user: 'postgres', application_name: 'worker' });
  await session.on('error', () => undefined).connect();
  onTestFinished(() => session.end());
  const pid = Number((await session.query<{ pid: number }>('select pg_backend_pid() as pid')).rows[0]?.pid);
  const postmaster = readProcess(readProcess(pid)?.parentPid ?? 0);
  const place = { ...server.target, database: 'postgres', login: { username: 'postgres' } };
  const owner = findServerOwner();
  const runAs = owner && { ...owner, user: 'postgres' };
  const parts = {
    dataDir: server.dataDir,
    stateDir: `${server.dir}/state`,
    runAs,
    clock,
    log: { log: () => undefined },
  };
  const limiter = new MemoryLimiter({ ...parts, place: () => place });
  const apply = (limit?: SessionMemoryLimit) => limiter.apply({ postmaster, isAnswering: true, limit });
  return { server, session, pid, postmaster, place, parts, apply };
}

describeVersions([13, 15, 18, 19], 'PostgreSQL %i', (version) => {
  test('only sessions have the memory limit, also after a crash, whose record names the statement', async () => {
    const { server, session, pid, postmaster, place, parts, apply } = await setUp(version);
    await apply(LIMIT);
    await expect(session.query(GREEDY)).rejects.toMatchObject({ code: '53200' });
    await expect(server.sql(GREEDY)).rejects.toMatchObject({ code: '53200' });

    symlinkSync(`${server.dir}/log`, `${parts.stateDir}/postgres.log`);
    const watch = new CrashWatch({ ...parts, fencedMs: () => undefined });
    await watch.check(postmaster);
    await session.query("select 'secret', -- it's secret\n 4711");
    process.kill(pid, 'SIGKILL');
    const crash = await until('the crash is recorded', async () => {
      await watch.check(postmaster);
      return (await readCrashes(parts.stateDir))[0];
    });
    expect(crash).toMatchObject({ pid, user: 'postgres', database: 'postgres', statement: 'SELECT' });

    const services = "select array_agg(pid) as value from pg_stat_activity where backend_type <> 'client backend'";
    const ofNextAgent = new MemoryLimiter({ ...parts, place: () => place });
    await until("PostgreSQL's own processes have no limit", async () => {
      await ofNextAgent.apply({ postmaster, isAnswering: false, limit: LIMIT });
      await server.sql("select pg_logical_emit_message(false, '', ''), pg_switch_wal()");
      const limits = (await server.sql(services)).split(',').map((each) => dataLimit(Number(each)));
      return limits.every((each) => each === Infinity) && readFileSync(`${server.dir}/seen`, 'utf8') === 'unlimited\n';
    });
    await expect(server.sql(GREEDY)).rejects.toMatchObject({ code: '53200' });
    await apply();
    expect(await server.sql(GREEDY)).toBe('160000000');
  });

  test("an upgrade's check reads the dictionaries within the limit, and skips a missing one", async () => {
    const { server, apply } = await setUp(version);
    await apply(LIMIT);
    await server.sql("update pg_ts_dict set dictinitoption = 'stopwords = missing' where dictname = 'simple'");
    const files = await server.sql(`select files::text as value from (${textFactsSql(version)}) facts`);
    const english =
      await server.sql(`select encode(sha256(pg_read_binary_file(setting || '/tsearch_data/english.stop')), 'hex') as value
      from pg_config where name = 'SHAREDIR'`);
    expect(files).toContain(english);
    expect(files).not.toContain('missing');
  });

  test('the holder of the locks is named as the table fills, and when it is full', async () => {
    const { server, session, pid, postmaster, place, parts } = await setUp(version);
    const table = async () =>
      (await withQuery(server.target, (query) => workloadFacts(query, parts, () => undefined))).lock_table;
    const leak = (count: number) =>
      session.query(`select count(pg_advisory_lock(n)) from generate_series(1, ${count}) n`);
    const deadline = deadlineIn(clock, 60_000);
    const standing = await SqlConnection.open(place, 'heartbeat', deadline);
    onTestFinished(() => standing.destroy());
    await standing.query(STATUS_QUERY, deadline);
    expect(await table()).toBeNull();

    await leak(80 * Number(await server.sql("select current_setting('max_locks_per_transaction') as value")));
    const held = Math.round(0.9 * ((await table())?.limit ?? 0));
    await leak(held);
    expect(await table()).toMatchObject({ held, held_advisory: held, holder: { pid, application: 'worker' } });

    await expect(leak(1e5)).rejects.toMatchObject({ code: '53200' });
    const probe = new ServerProbe(
      clock,
      place,
      () => postmaster,
      () => standing,
    );
    onTestFinished(() => probe.close());
    const { why } = await until('the probe finds the fault', () => probe.health().fault, 10_000);
    expect(why).toContain(
      `out of shared memory: the lock table is full, and session ${pid} (user postgres, database postgres, application worker)`,
    );
  });
});

test('without prlimit, the server runs on without a limit', async () => {
  const { server, apply } = await setUp();
  for (const name of ['sh', 'setpriv', 'nice']) symlinkSync(`/usr/bin/${name}`, `${server.dir}/${name}`);
  vi.stubEnv('PATH', server.dir);
  await expect(apply(LIMIT).finally(() => vi.unstubAllEnvs())).rejects.toThrow(/prlimit: .*not found/);
  expect(await server.sql(GREEDY)).toBe('160000000');
});
