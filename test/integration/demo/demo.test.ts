import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { DemoRig, lastLine } from './demo-rig.ts';

/** Where .ci/run installs it. */
const NODE_24_BIN = '/opt/kornak-test/node-24/bin';
const RECOVERED = /^demo: recovered=yes outage=\d+\.\d\ds acknowledged=\d+ lost=0 streaming=2\/2 errors=\d+$/;
const FAILOVER = 'wait 1; kill-leader; wait 10; restore; wait 1; quit';

/** Logs in as the demo says, and returns the leaders that the dashboard names until the demo ends. */
async function leadersInDashboard(output: () => string): Promise<ReadonlySet<string>> {
  const [, url, user, password] = await until(
    'the demo prints the login',
    () => /dashboard: (\S+) \(user (\S+), password (\w+)\)/.exec(output()) ?? undefined,
    150_000,
  );
  const body = JSON.stringify({ user, password });
  const login = await fetch(`${url}api/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  expect(await login.json()).toMatchObject({ role: 'operator' });
  const stream = await fetch(`${url}api/stream`, { headers: { cookie: login.headers.get('set-cookie') ?? '' } });
  let events = '';
  const collector = new WritableStream<Uint8Array>({
    write: (chunk) => void (events += Buffer.from(chunk).toString()),
  });
  // The connection breaks when the demo ends.
  await stream.body?.pipeTo(collector).catch(() => undefined);
  return new Set(events.match(/(?<="leader":")node-\d/g));
}

test('the leader dies, the cluster recovers, the dashboard shows it, and the old leader comes back as a replica', async () => {
  const demo = new DemoRig();
  const running = demo.start('--script', FAILOVER.replace('wait 1;', 'wait 3;'));
  const leaders = await leadersInDashboard(() => running.text());
  const code = await running.ended;
  const text = running.text();
  expect(leaders.size, text).toBe(2);
  expect(lastLine(text), text).toMatch(RECOVERED);
  expect(code).toBe(0);
  expect(demo.leftProcesses()).toEqual([]);
  expect(existsSync(demo.dir)).toBe(false);
});

test('the same failover works on Node.js 24 with PostgreSQL 18', async ({ skip }) => {
  const node = join(NODE_24_BIN, 'node');
  skip(!existsSync(node), 'Node.js 24 is not installed');
  const demo = new DemoRig({ node, binDirs: [NODE_24_BIN, binDirOf(18) ?? skip('PostgreSQL 18 is not installed')] });
  const { code, text } = await demo.run('--keep', '--script', FAILOVER);
  expect(lastLine(text), text).toMatch(RECOVERED);
  expect(code).toBe(0);
  const files = readdirSync(demo.dir, { recursive: true, encoding: 'utf8' });
  const versions = files
    .filter((file) => basename(file) === 'PG_VERSION')
    .map((file) => readFileSync(join(demo.dir, file), 'utf8'));
  expect(new Set(versions)).toEqual(new Set(['18\n']));
});

test('a demo that cannot start reports why and changes nothing', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--dir', '/proc', '--script', 'quit');
  expect(code).toBe(3);
  expect(text).toContain('error KN9101: /proc ');
  expect(lastLine(text)).toBe('demo: recovered=no outage=0.00s acknowledged=0 lost=unknown streaming=0/0 errors=0');
});
