import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startMembers } from '../../support/cluster-fixtures.ts';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { PASSWORDS, prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

describe('an asynchronous cluster of two', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    // archive_command succeeds at once, but blocks while a file named `hold` exists beside the data directory.
    const parameters = {
      wal_log_hints: 'on',
      archive_mode: 'on',
      archive_command: 'while [ -e ../hold ]; do sleep 0.1; done',
    };
    cluster = await prepareCluster({ members: ['a', 'b'], dcs: { postgresql: { use_pg_rewind: true, parameters } } });
    await startMembers(cluster);
  });
  afterAll(() => cluster.stop());

  async function switchOver(): Promise<TestMember> {
    const [candidate] = cluster.others(await cluster.streaming());
    expect(await cluster.ctl('switchover', '--candidate', candidate?.name ?? '', '--force')).toMatchObject({ code: 0 });
    expect(await cluster.streaming()).toBe(candidate);
    return await cluster.primary();
  }

  test('a promoted replica needs no restart when settings change', async () => {
    const leader = await switchOver();
    const body = { postgresql: { parameters: { work_mem: '6MB' } } };
    expect((await leader.api('/config', { method: 'PATCH', body })).status).toBe(200);
    await until('the setting is in effect', async () => (await leader.sql('show work_mem'))[0]?.['work_mem'] === '6MB');
    expect(await leader.sql('select name from pg_settings where pending_restart')).toEqual([]);
  });

  test('survives a PostgreSQL that is killed under its agent', async () => {
    const before = await cluster.streaming();
    const writer = new CountingWriter(cluster);
    await writer.start();
    await before.killPostgres();
    await writer.acknowledges();
    await cluster.streaming();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  });

  test('a stopped leader releases the lock, and another member takes over at once', async () => {
    const before = await cluster.streaming();
    before.signal('SIGTERM');
    expect(await before.exited()).toBe(0);
    expect(await before.postgresPids()).toEqual([]);
    await cluster.primary(15_000, before);
    before.start();
    await cluster.streaming();
  });

  test('a stopped leader releases the lock while its archiver hangs, and then waits for the archiver', async () => {
    const before = await cluster.streaming();
    const hold = join(before.dir, 'hold');
    await writeFile(hold, '');
    await before.sql('create table to_be_archived (); select pg_switch_wal()');
    before.signal('SIGTERM');
    await cluster.primary(30_000, before);
    await until('the agent waits', async () => (await before.log()).includes('has archived its WAL'));
    expect(before.exitCode).toBeUndefined();
    before.signal('SIGHUP');
    await rm(hold);
    expect(await before.exited()).toBe(0);
    expect((await before.log()).split('has archived its WAL').at(-1)).not.toContain('reloaded');
    expect(await before.postgresPids()).toEqual([]);
    const states = await readdir(join(before.dataDir, 'pg_wal/archive_status'));
    expect(states.filter((name) => name.endsWith('.ready'))).toEqual([]);
    before.start();
    await cluster.streaming();
  });

  test('reports its history and explains the last failover', async () => {
    const primary = await cluster.streaming();
    const history = await until('the history names the new leader', async () => {
      const entries = JSON.parse((await primary.api('/history')).text) as unknown[][];
      return entries.at(-1)?.[4] === primary.name ? entries : undefined;
    });
    expect(history.length).toBeGreaterThanOrEqual(2);
    const { code, stdout } = await cluster.ctl('explain', 'last-failover');
    expect(code).toBe(0);
    expect(stdout).toContain(primary.name);
    const { chain } = JSON.parse((await cluster.ctl('explain', 'last-failover', '--format', 'json')).stdout) as {
      chain: { leader: string; links: { link: string; after_ms: number | null }[] };
    };
    expect(chain.leader).toBe(primary.name);
    const names = chain.links.map(({ link }) => link);
    expect(names.slice(-4)).toEqual(['key gone', 'key taken', 'promote sent', 'writable']);
    // Durations measured on one clock cannot be negative.
    expect(chain.links.slice(-3).filter(({ after_ms: afterMs }) => (afterMs ?? -1) < 0)).toEqual([]);
  });

  test('exposes no password in logs, responses, etcd or the process list', async () => {
    const primary = await cluster.streaming();
    const answers = await Promise.all(
      ['/config', '/patroni', '/cluster', '/history', '/kornak/explain'].map(
        async (path) => (await primary.api(path)).text,
      ),
    );
    const stored = await cluster.storeDump();
    const processes = await Promise.all(
      (await allPids()).map((pid) => readFile(`/proc/${pid}/cmdline`, 'latin1').catch(() => '')),
    );
    const logs = await Promise.all((await logFiles(cluster.dir)).map((file) => readFile(file, 'latin1')));
    expect(logs.length).toBeGreaterThanOrEqual(cluster.members.length * 3);
    for (const secret of Object.values(PASSWORDS)) {
      expect([...answers, stored, ...processes, ...logs].filter((text) => text.includes(secret))).toEqual([]);
    }
    const pgpass = await stat(join(primary.dir, 'data.kornak', 'pgpass'));
    expect((pgpass.mode & 0o777).toString(8)).toBe('600');
  });
});

async function allPids(): Promise<readonly string[]> {
  return (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
}

async function logFiles(dir: string): Promise<readonly string[]> {
  return (await readdir(dir, { recursive: true }))
    .filter((name) => name.endsWith('.log'))
    .map((name) => join(dir, name));
}
