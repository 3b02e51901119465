// stats, doctor, logs and psql on a real cluster. test/long/monitor has a test for each finding.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { STATS_VIEWS } from '../../../src/features/monitor/choices.ts';
import type { LogEntry } from '../../../src/features/monitor/logs/logs.ts';
import { KORNAK } from '../../../src/local/cluster/product.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { readIfPresent } from '../../../src/system/write-file.ts';
import { LONG_LEASE, shareCluster, startPair } from '../../support/cluster-fixtures.ts';
import { API_LOGIN, Doctor, WITH_API_LOGIN } from '../../support/doctor.ts';
import { PASSWORDS, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';

const HOSTILE = 'x\u001B[2J\u009B31m\u202Ey';
const CONTROL = /[^\P{Cc}\n]|\u202E/u;

let cluster: TestCluster;
let leader: TestMember;
let replica: TestMember;

shareCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE, failsafe_mode: false } }, async (started) => {
  cluster = started;
  for (const member of cluster.members) await member.edit(WITH_API_LOGIN);
  ({ leader, replica } = await startPair(cluster));
});

function note(member: TestMember, text: string): Promise<unknown> {
  return member.sql(`do $$ begin raise log '%', '${text}'; end $$`);
}

it('reports nothing on a healthy cluster', async () => {
  await new Doctor(leader.file).findsNothing();
  expect(await cluster.ctl('doctor')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^NOTICE no_alert_channel[^]*NOTICE no_backups[^]*\(a, b\): no problems found\n$/,
    ) as string,
  });
  expect(await cluster.ctl('doctor', 'other')).toMatchObject({ code: 3, stdout: '' });
});

it("draws nothing over psql's prompt", async () => {
  const command = KORNAK.ctl(leader.file, 'psql').join(' ');
  const terminal = spawn('script', ['-qfec', command, '/dev/null'], {
    env: { ...process.env, TERM: 'xterm', PAGER: 'cat' },
  });
  onTestFinished(() => void terminal.kill());
  let screen = '';
  terminal.stdout.on('data', (chunk) => (screen += String(chunk)));
  await until('psql prompts', () => screen.includes('=# '));
  screen = '';
  // The progress line appears after two seconds.
  terminal.stdin.write("select upper('awake') from pg_sleep(3);\r");
  await until('psql prompts again', () => /AWAKE[^]*=# /.test(screen));
  expect(screen).not.toMatch(/\[ *# *\]/);
  terminal.stdin.write('\\q\r');
  expect(await once(terminal, 'close')).toEqual([0, null]);
});

it('serves statistics only to authenticated callers', async () => {
  const headers = { authorization: `Basic ${btoa(`${API_LOGIN.username}:${API_LOGIN.password}`)}` };
  const get = (path: string) => fetch(`http://127.0.0.1:${leader.apiPort}/kornak/monitor${path}`, { headers });
  for (const view of STATS_VIEWS.filter((each) => each !== 'queries'))
    expect(await (await get(`/stats/${view}`)).json()).toMatchObject({ view, member: leader.name });
  for (const path of [
    '/stats/nope',
    '/stats/tables?limit=0',
    '/stats/tables?sort=1;select',
    '/logs?since=soon',
    '/logs?after=x',
  ])
    expect([path, (await get(path)).status]).toEqual([path, 400]);
  expect(await (await get('/doctor')).json()).toMatchObject({ members: ['a', 'b'] });
  for (const path of ['/kornak/monitor/stats/wal', '/kornak/monitor/logs', '/kornak/recent-log'])
    expect((await leader.api(path)).status).toBe(401);
});

it('shows query text and table names as plain text', async () => {
  await leader.sql(`create table if not exists "${HOSTILE}" ()`);
  const client = leader.client(30_000);
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(`select '${HOSTILE}'`);
  for (const args of [['connections'], ['connections', '--json'], ['tables']]) {
    const { stdout } = await cluster.ctl('stats', ...args);
    expect(stdout).toContain(String.raw`x\u001b[2J\u009b31m\u202ey`);
    expect(stdout).not.toMatch(CONTROL);
  }
});

it('merges the logs of all members in time order, and follows them', async () => {
  for (const [index, member] of [leader, replica, leader].entries()) await note(member, `mark-${index} ${HOSTILE}`);
  const { stdout } = await cluster.ctl('logs', '--since', '1h', '--json');
  const entries = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as LogEntry);
  const marks = entries.filter(({ text }) => /LOG: {2}mark-\d/.test(text));
  expect(marks.map(({ member }) => member)).toEqual([leader.name, replica.name, leader.name]);
  expect(new Set(entries.map(({ member, source }) => `${member} ${source}`))).toEqual(
    new Set(['a agent', 'a postgres', 'b agent', 'b postgres']),
  );

  const logFile = join(cluster.dir, 'followed.txt');
  const follower = launch({ command: KORNAK.ctl(leader.file, 'logs', '--follow'), logFile, orphanSignal: 'KILL' });
  onTestFinished(() => follower.signal('SIGKILL'));
  const shows = (text: string) => until(`it shows ${text}`, async () => (await readIfPresent(logFile))?.includes(text));
  await shows('LOG:  mark-2');
  await note(replica, 'mark-3');
  await shows('LOG:  mark-3');
  const followed = (await readIfPresent(logFile)) ?? '';
  expect(followed.match(/LOG: {2}mark-\d/g)).toHaveLength(4);
  expect(followed).not.toMatch(CONTROL);
});

it('writes a bundle without secrets, and never overwrites a file', async () => {
  await leader.sql(`alter role nobody password 'l0gged-s3cret'`).catch(() => undefined);
  const file = join(cluster.dir, 'bundle.tar.gz');
  await cluster.ctl('doctor', '--bundle', file);
  const contents = await runChecked(['tar', '-xzOf', file]);
  expect(contents).not.toContain('alter role nobody');
  expect(contents).toContain('"postgresql.data_dir"');
  for (const secret of [...Object.values(PASSWORDS), API_LOGIN.password, 'l0gged-s3cret'])
    expect(contents).not.toContain(secret);
  expect(await cluster.ctl('doctor', '--bundle', file)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('KN0611') as string,
  });
});

it('finds the members and their statistics while etcd is down', async () => {
  await cluster.etcd.stop();
  onTestFinished(() => cluster.etcd.heal());
  const [report, stats] = await Promise.all([
    new Doctor(replica.file).report(),
    replica.ctl('stats', 'slots', '--json'),
  ]);
  expect(report).toMatchObject({ status: 'critical', members: ['a', 'b'] });
  expect(report.findings[0]?.id).toBe('etcd-unavailable');
  expect(JSON.parse(stats.stdout)).toMatchObject({ member: leader.name });
});
