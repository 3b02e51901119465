import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { DemoRig, lastLine, RECOVERED } from './demo-rig.ts';

const FAILOVER = 'wait 3; kill-leader; wait 10; restore; wait 1; quit';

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
  const running = demo.start('--script', FAILOVER);
  const leaders = await leadersInDashboard(() => running.text());
  const code = await running.ended;
  const text = running.text();
  expect(leaders.size, text).toBe(2);
  expect(lastLine(text), text).toMatch(RECOVERED);
  expect(code).toBe(0);
  expect(demo.leftProcesses()).toEqual([]);
  expect(existsSync(demo.dir)).toBe(false);
});

test('a demo that cannot start reports why and changes nothing', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--dir', '/proc', '--script', 'quit');
  expect(code).toBe(3);
  expect(text).toContain('error KN9101: /proc ');
  expect(lastLine(text)).toBe('demo: recovered=no outage=0.00s acknowledged=0 lost=unknown streaming=0/0 errors=0');
});
