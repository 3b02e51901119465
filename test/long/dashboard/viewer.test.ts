// Values are planted in statements of many kinds on a real server. A viewer then reads every route of the dashboard.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Dashboard } from '../../../src/features/dashboard/dashboard.ts';
import { type AppParts, dashboardApp } from '../../../src/features/dashboard/server/app.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, PASSWORD } from '../../support/dashboard-cluster.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { sessionHeaders } from '../../support/mock-dashboard.ts';

const PLANTED = /planted\w*|41114111\d*/gi;
const SLOW = 'pg_sleep(0.3)';
const SCHEMA = `create extension if not exists pg_stat_statements;
  create table people (mail text unique, card bigint);
  create index on people (card) where mail = 'planted_index';
  insert into people values ('planted_row');
  create table notes (note text);
  create procedure greet(mail text) language sql as 'select ${SLOW}'`;
/** These take long enough to be among the top queries. */
const FINISHED = [
  `select ${SLOW}, 'planted_select', 411141110 /* planted_comment */ -- planted_line`,
  `begin; declare c cursor with hold for select ${SLOW}::text, 'planted_declare', 411141111; commit`,
  "call greet('planted_call')",
  `copy (select ${SLOW}, 'planted_copy') to '/dev/null'`,
  `do $body$ begin perform ${SLOW}, 'planted_do'; end $body$`,
  `explain analyze select ${SLOW}, U&'planted_explain', $x$planted_dollar$x$`,
  `create table copied as select ${SLOW}::text, 'planted_create'::text as mail`,
  `prepare p (text) as select ${SLOW}, $1, 'planted_prepare'; execute p ('planted_execute')`,
  "notify shop, 'planted_notify'",
  "comment on table people is 'planted_note'",
  'set app.tenant to planted_setting',
  "create role ann password 'planted_password'",
];
const FAILING = [
  "select 'planted_number'::int",
  "insert into people values ('planted_twice'), ('planted_twice')",
  "do $$ begin raise exception 'planted_raise'; end $$",
  'select 1 planted_syntax planted_error',
];
const BLOCKER = `begin; lock notes; update people set card = 0; set local app.mail = "planted_quoted"; select 'planted_blocker'`;
/** The savepoint keeps the lock after the last statement has failed. */
const FAILED_BLOCKER = ['begin; lock copied; savepoint s', "insert into people values ('O'Brien','planted_unquoted'')"];
const WAITING = [
  'select from copied where mail = "planted_double_quoted"',
  'select from people for update; select "planted_later"',
  'explain select from notes where note = planted_bare',
  "update people set card = 411141113 where mail = 'planted_row'",
  "insert into notes values ('planted_insert'), (411141112)",
  String.raw`update notes set note = E'it\'s planted_escape' where note = 'planted_after'`,
  'delete from notes /* a /* nested */ planted_nested */ where note = $$planted_delete$$',
  'select $$apikey=a$$, $$planted_masked$$, $$b$$ from notes',
  `select * from notes where note = '${'planted_cut '.repeat(200)}'`,
  "alter table notes alter note set default 'planted_default'",
];
/** It runs until the history has recorded it. */
const HEAVY = "select pg_sleep(1), (select count(*) from people where mail = 'planted_heavy')";

/** The session stays open until the test ends. */
async function run(member: TestMember, ...statements: readonly string[]): Promise<void> {
  const client = member.client(300_000);
  client.on('error', () => undefined);
  onTestFinished(() => client.end());
  await client.connect();
  for (const statement of statements) await client.query(statement);
}

/** The paths come from the server's own table, so a new route is read too. */
function readPaths(): readonly string[] {
  const dashboard = new Dashboard(new MockCluster().source());
  dashboard.stop();
  return dashboardApp({ dashboard } as AppParts)
    .routes.filter(({ method, path }) => method === 'GET' && path.startsWith('/api/'))
    .flatMap(({ path }) => {
      const [, start, choices] = /^(.*):\w+\{(.*)\}$/.exec(path) ?? [];
      return choices?.split('|').map((choice) => `${start}${choice}`) ?? [path];
    });
}

/** Reads the event stream until every report has arrived. */
async function textOf(response: Response): Promise<string> {
  if (response.headers.get('content-type') !== 'text/event-stream') return response.text();
  let text = '';
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (/^event: reports\ndata: (?!.*"loading").*\n\n/m.test(text)) break;
  }
  return text;
}

async function readAll(url: string, user: string, password: string): Promise<Readonly<Record<string, string>>> {
  const headers = await sessionHeaders(url, user, password);
  const texts: Record<string, string> = {};
  for (const path of readPaths()) {
    const query = 'member=pg1&last=300000&all=true&driver=psycopg&mode=session';
    const response = await fetch(new URL(`${path}?${query}`, url), { headers });
    texts[path] = await textOf(response);
    expect.soft(response.status, `${path}: ${texts[path]}`).toBe(200);
  }
  return texts;
}

function plantedIn(texts: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(texts).flatMap(([path, text]) =>
    [...new Set(text.match(PLANTED))].map((it) => `${path} ${it}`),
  );
}

test('a viewer finds no literal and no comment on any route, and a visitor without a login reads nothing', async () => {
  const parameters = { shared_preload_libraries: 'pg_stat_statements', logging_collector: 'on', max_connections: 60 };
  const cluster = await ownCluster({
    ...(await dashboardCluster({ history: { enabled: true } })),
    members: ['pg1'],
    dcs: { kornak: LONG_LEASE, postgresql: { parameters } },
  });
  const [leader] = await startMembers(cluster);
  const url = await dashboardUrl(leader);
  await run(leader, SCHEMA);
  const headers = await sessionHeaders(url, 'alice', PASSWORD);
  const load = async (): Promise<string> => (await fetch(`${url}api/load?last=300000`, { headers })).text();
  await until(
    'the history has the heavy query',
    async () => {
      await Promise.all([1, 2, 3, 4].map(() => leader.sql(HEAVY)));
      return (await load()).includes('from people');
    },
    90_000,
  );
  await Promise.all(FINISHED.map((statement) => run(leader, statement)));
  for (const statement of FAILING) await expect(run(leader, statement)).rejects.toThrow(/planted|duplicate/);
  await run(leader, BLOCKER);
  await expect(run(leader, ...FAILED_BLOCKER)).rejects.toMatchObject({ code: '42601' });
  for (const statement of WAITING) run(leader, statement).catch(() => undefined);
  await until('the history has the blocker', async () => (await load()).includes('(aborted)'), 60_000);

  const asOperator = plantedIn(await readAll(url, 'alice', PASSWORD)).join('\n');
  for (const place of [
    'queries planted_comment',
    'locks planted_masked',
    'locks planted_unquoted',
    'sessions planted_blocker',
  ])
    expect.soft(asOperator).toContain(place);
  const asViewer = await readAll(url, 'victor', PASSWORD);
  expect(plantedIn(asViewer)).toEqual([]);
  expect(asViewer['/api/stats/locks']).toContain('update people set card = ? where mail = ?');
  const dir = `${leader.dataDir}.kornak/features/history`;
  const stored = await until('the blocker is stored', async () => {
    const files = await Promise.all((await readdir(dir)).map((name) => readFile(join(dir, name), 'utf8')));
    return files.join().includes('(aborted)') ? files.join() : undefined;
  });
  expect(plantedIn({ stored })).toEqual([]);

  const logFile = join(cluster.dir, 'kornakctl-dashboard.log');
  const command = leader.product.ctl(leader.file, 'dashboard', '--port', '0');
  const program = launch({ command, logFile, orphanSignal: 'KILL' });
  onTestFinished(() => program.signal('SIGKILL'));
  const [, local = '', user = '', password = ''] = await until(
    'kornakctl prints a login',
    async () =>
      /(http:\S+)\nLog in as (\S+) with the password (\S+)/.exec(await readFile(logFile, 'utf8')) ?? undefined,
  );
  for (const path of readPaths()) expect((await fetch(new URL(path, local))).status, path).toBe(401);
  expect(plantedIn(await readAll(local, user, password))).toEqual([]);
  expect((await sessionHeaders(local, 'victor', PASSWORD)).cookie).not.toBe('');
}, 240_000);
