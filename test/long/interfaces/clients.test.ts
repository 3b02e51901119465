// Tools written for Patroni, and kornakctl, against one real cluster.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { PASSWORDS, prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { BIN, ran } from '../../support/ran.ts';
import { patchConfig } from '../../support/sync-cluster.ts';

const OTHERS = [
  '/usr/sbin/haproxy',
  '/usr/bin/prometheus',
  '/usr/bin/etcdctl',
  '/usr/lib/python3/dist-packages/psycopg2',
];
const withOthers = test.skipIf(!OTHERS.every((path) => existsSync(path)));
const LOGIN = { PGUSER: 'postgres', PGPASSWORD: PASSWORDS.superuser };

let cluster: TestCluster;
const children: ChildProcess[] = [];

beforeAll(async () => {
  // A busy machine must not fail over by itself meanwhile.
  cluster = await prepareCluster({ dcs: { synchronous_mode: true, kornak: { leader_ttl: 20 } } });
  cluster.startAll();
  await healthyLeader();
});
afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
  return cluster.stop();
});

async function healthyLeader(): Promise<TestMember> {
  await cluster.streaming();
  await cluster.synchronous();
  return cluster.primary();
}

function started([program = '', ...args]: readonly string[]) {
  const it = { child: spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] }), output: '' };
  it.child.stdout.on('data', (text) => (it.output += String(text)));
  children.push(it.child);
  return it;
}

async function written(name: string, text: string): Promise<string> {
  await writeFile(join(cluster.dir, name), text);
  return join(cluster.dir, name);
}

const ctl = (...args: string[]) => [join(BIN, 'patronictl'), '-c', cluster.member('a').file, ...args];
const output = async (...command: string[]) => (await ran(command, '', LOGIN)).stdout.trim();
const portBehind = async (dsn: string) => Number(await output('psql', '-XAtc', 'show port', dsn));
const etcdctl = (...args: string[]) => output('etcdctl', `--endpoints=${cluster.etcd.endpoints[0]}`, ...args);
const key = (name: string) => etcdctl('get', '--print-value-only', `/service/demo/${name}`);
const eventually = <T>(ask: () => T) => expect.poll(ask, { timeout: 60_000, interval: 300 });
const ofAll = (sql: string) =>
  Promise.all(cluster.members.map(async (it) => (await it.sql(`select ${sql}::text as it`))[0]?.['it']));

withOthers('HAProxy, psql, Python and readers of the keys find the primary before and after a switchover', async () => {
  const checks = ['', 'HEAD /primary', 'GET /master', 'OPTIONS /replica?lag=10MB', 'OPTIONS /sync'];
  const ports = await freePorts(checks.length);
  const servers = cluster.members.map((it) => `server ${it.name} 127.0.0.1:${it.port} check port ${it.apiPort}`);
  const lines = [
    'defaults\nmode tcp\ntimeout connect 4s\ntimeout client 1m\ntimeout server 1m\ntimeout check 5s',
    'default-server inter 500ms fall 1 rise 1 on-marked-down shutdown-sessions',
    ...checks.flatMap((check, at) => [
      `listen l${at}\nbind 127.0.0.1:${ports[at]}\noption httpchk ${check}\nhttp-check expect status 200`,
      ...servers,
    ]),
  ];
  const proxy = started(['/usr/sbin/haproxy', '-db', '-f', await written('haproxy.cfg', `${lines.join('\n')}\n`)]);
  const many = `postgres://${cluster.members.map(({ port }) => `127.0.0.1:${port}`).join()}/postgres?target_session_attrs=read-write`;
  const allFind = async ({ name, port }: TestMember) => {
    const role = async (at: number) => {
      const found = await portBehind(`host=127.0.0.1 port=${at}`);
      return found === port ? 'primary' : found && 'standby';
    };
    await eventually(() => Promise.all(ports.map(role))).toEqual([
      'primary',
      'primary',
      'primary',
      'standby',
      'standby',
    ]);
    expect(await portBehind(many)).toBe(port);
    expect(await portBehind(await output(...ctl('dsn')))).toBe(port);
    expect(
      await output('/usr/bin/python3', '-c', `import psycopg2; print(psycopg2.connect('${many}').info.port)`),
    ).toBe(String(port));
    // vip-manager compares the bare value. confd templates also read the member key and split its URLs.
    expect(await key('leader')).toBe(name);
    const { conn_url, api_url } = JSON.parse(await key(`members/${name}`)) as Record<string, string>;
    expect([conn_url, api_url].map((url) => url?.split('/')[2])).toEqual(
      [port, cluster.member(name).apiPort].map((it) => `127.0.0.1:${it}`),
    );
  };
  const before = await healthyLeader();
  await allFind(before);
  const { stdout, stderr } = await ran(ctl('switchover', '--force'));
  expect(stdout, stdout + stderr + (await cluster.lastWords())).toContain('Successfully switched over');
  const after = await healthyLeader();
  await allFind(after);
  // Its agent had been running for less than one lease when the switchover was requested.
  expect(await after.log()).not.toContain('the previous agent may have given a failsafe grant');
  proxy.child.kill();
});

withOthers('Prometheus scrapes every member', async () => {
  const [port] = await freePorts(1);
  const targets = cluster.members.map(({ apiPort }) => `127.0.0.1:${apiPort}`);
  const config = { scrape_configs: [{ job_name: 'it', scrape_interval: '2s', static_configs: [{ targets }] }] };
  const file = await written('prometheus.yml', JSON.stringify(config));
  const { child } = started([
    'prometheus',
    `--config.file=${file}`,
    `--storage.tsdb.path=${cluster.dir}/tsdb`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]);
  const value = async (query: string) => {
    const answer = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`);
    return Number(((await answer.json()) as { data: { result: { value: string[] }[] } }).data.result[0]?.value[1]);
  };
  for (const [query, expected] of Object.entries({
    'sum(up)': 3,
    'sum(patroni_primary{scope="demo"})': 1,
    'sum(patroni_sync_standby)': 1,
    'sum(patroni_postgres_streaming)': 2,
    'max(patroni_version)': 50_000,
    'count(time() - patroni_postmaster_start_time < 3600)': 3,
    'count(kornak_lease_margin_seconds > 0)': 1,
    'sum(kornak_guard_state{state="armed"})': 1,
    'count(kornak_failover_link_seconds{link="writable"} > 0)': 3,
    'count(histogram_quantile(0.5, kornak_cycle_seconds_bucket) > 0)': 3,
  }))
    await eventually(async () => [query, await value(query)]).toEqual([query, expected]);
  child.kill('SIGKILL');
});

test.each([
  [['-c', 'select 1 as a, true as b, null as c, 2 as a'], /^a\tb\tc\ta\n1\tTrue\t\t2$/],
  [
    ['-r', 'replica', '-d', 'template1', '--delimiter', ';', '-c', 'select pg_is_in_recovery(), current_database()'],
    /\nTrue;template1$/,
  ],
  [['--json', '-c', 'select 1; select 9007199254740993 as n'], /^\[{"n": 9007199254740993}]$/],
  [['-c', 'select nothing'], /^[\d :-]+\tERROR, SQLSTATE: 42703$/],
  [['-U', 'nobody', '-c', 'select 1'], /password authentication failed for user "nobody"/],
  [['-c', 'select generate_series(1, 200000)'], /\n200000$/],
])('query %j', async (args, text) => expect((await output(...ctl('query', ...args))).slice(-200)).toMatch(text));

test('query --password asks for it', async () => {
  const asked = await ran(
    ctl('query', '-U', 'postgres', '--password', '-c', 'select 1 as n'),
    `${PASSWORDS.superuser}\n`,
  );
  expect(asked).toEqual({ code: 0, stdout: 'n\n1\n', stderr: 'Password: ' });
});

test('a slow command shows progress on a terminal', async () => {
  const command = `${ctl('query', '-c').join(' ')} 'select pg_sleep(3)'`;
  const { stdout } = await ran(['script', '-qec', command, '/dev/null'], '', { ...LOGIN, TERM: 'xterm' });
  expect(stdout).toMatch(/\[ *# *] \d+ s {2}waiting\r.\[Kpg_sleep/);
});

test('--json reports both success and failure', async () => {
  expect(JSON.parse(await output(...ctl('reload', 'demo', 'b', '--force', '--json')))).toMatchObject({
    ok: true,
    messages: [expect.stringContaining('Reload request received')],
    requests: [{ method: 'POST', status: 202, body: 'reload scheduled' }],
  });
  const { code, stdout } = await cluster.ctl('demote-cluster', '--json');
  expect([code, JSON.parse(stdout)]).toMatchObject([
    1,
    { ok: false, error: expect.stringContaining('At least --host') as string },
  ]);
});

test('events --follow shows who changed which setting, but not the value', async () => {
  const events = started(ctl('events', '--follow', '-n', '1000'));
  await eventually(() => events.output).toMatch(/cluster\.bootstrapped .*\(rule \w+/);
  await cluster.ctl('edit-config', '--force', '-s', 'mine.word=hush1');
  await patchConfig(cluster.member('b'), { mine: { word: 'hush2' } });
  await eventually(() => events.output).toMatch(
    /b +request\.answered +PATCH \/config mine\.word: 200 \(from=127\.0\.0\.1/,
  );
  events.child.kill();
  expect(events.output.match(/edit-config mine\.word \(claims=kornakctl \(\S+@/g)).toHaveLength(1);
  expect(await cluster.member('b').log()).toContain('PATCH /config mine.word: 200');
  expect(events.output).not.toContain('hush');
});

test('an interrupted rolling restart resumes, restarts each member once and loses no commit', async () => {
  const leader = await healthyLeader();
  const writer = new CountingWriter(cluster);
  await writer.start();
  const before = await ofAll('pg_postmaster_start_time()');
  const first = started(ctl('restart', 'demo', '--rolling', '--force'));
  const done = await until('one is restarted', () => /^(\w) \(standby\)/m.exec(first.output)?.[1], 90_000);
  first.child.kill('SIGKILL');
  const { stdout, stderr } = await cluster.ctl('operations', 'resume', '--force');
  await writer.stop();
  expect(stdout + stderr).toMatch(new RegExp(`Resuming[^]*\\n${leader.name} \\(leader, by switchover.*\\nSuccess`));
  expect(stdout).not.toContain(`${done} (`);
  expect((await ofAll('pg_postmaster_start_time()')).filter((at) => before.includes(at))).toEqual([]);
  expect(await writer.lost()).toEqual([]);
  expect(await cluster.storeDump()).not.toContain('kornak/rolling');
});

test('one parameter raised and one lowered: standbys, the leader in place, standbys again', async () => {
  await patchConfig(await healthyLeader(), {
    postgresql: { parameters: { max_connections: 90, max_wal_senders: 12 } },
  });
  const { stdout, stderr } = await cluster.ctl('restart', 'demo', '--rolling', '--pending', '--force');
  expect(stderr).not.toMatch(/^(error|Warning)/m);
  expect(stdout.match(/(?<=^\w \()\w+/gm)?.join(' ')).toBe('standby standby leader standby standby');
  expect(await ofAll("(current_setting('max_connections'), current_setting('max_wal_senders'))")).toEqual([
    '(90,12)',
    '(90,12)',
    '(90,12)',
  ]);
});

withOthers('remove deletes the keys of that cluster and of no other', async () => {
  const { name } = await healthyLeader();
  await etcdctl('put', '/service/demo2/x/initialize', '1');
  expect((await ran(ctl('remove', 'demo2'))).stderr).toContain('demo2 is a namespace that contains other clusters: x');
  await Promise.all(cluster.members.map((member) => member.freeze()));
  expect((await ran(ctl('remove', 'demo'), `demo\nYes I am aware\n${name}\n`)).code).toBe(0);
  expect(await cluster.storeDump()).toBe('/service/demo2/x/initialize 1');
});
