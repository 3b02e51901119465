// Times the dashboard's pages until their data has arrived. No browser runs, so drawing is not included.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Reports } from '../../src/features/dashboard/protocol.ts';
import { run, runChecked } from '../../src/local/process/run.ts';
import { shellCommand } from '../../src/system/shell-quote.ts';
import type { Place } from './site.ts';
import { isPartial, type Timing } from './timing.ts';

const LIMIT_S = 60;
const HOUR = 'last=3600000';

/** The pages that the event stream fills, each with the event that completes it. */
const STREAMED: Readonly<Record<string, (topic: string, data: string) => boolean>> = {
  Overview: (topic, data) => topic === 'reports' && !data.includes('"state":"loading"'),
  Events: (topic) => topic === 'timeline',
  Backups: (topic, data) => topic === 'reports' && (JSON.parse(data) as Reports).backups.state !== 'loading',
  Actions: (topic) => topic === 'overview',
};

/** The other pages, with the requests that each makes at once. */
function fetchedPages(member: string): Readonly<Record<string, readonly string[]>> {
  return {
    Performance: [`load?${HOUR}`, `samples?${HOUR}`],
    'Performance, growth': ['growth'],
    'Performance, advice': ['advice'],
    'Performance, tables': [`databases?member=${member}`, `stats/tables?member=${member}`],
    Sessions: [`sessions?member=${member}`],
    Configuration: ['config', `settings?member=${member}`],
    Connect: ['connect?driver=psql&mode=session&local-proxy=false'],
  };
}

/** The script for curl that calls a path of the dashboard's API. */
type Curl = (path: string, ...options: readonly string[]) => string;

/** Starts `kornakctl dashboard`, and visits each page once, because a second visit would get a cached answer. */
export async function timePages(place: Place, primary: string): Promise<ReadonlyMap<string, Timing>> {
  // The dashboard ends when its input is closed.
  const server = start(place, `${place.ctl} dashboard </dev/null & read -r _; kill $!; wait`);
  const ended = once(server, 'close');
  try {
    const curl = await logIn(place, server);
    const timings = await timeStream(place, curl);
    for (const [page, paths] of Object.entries(fetchedPages(primary))) {
      const startMs = performance.now();
      const answers = await Promise.all(paths.map((path) => run(place.commandLine(curl(path)))));
      const output = answers.map(({ stdout, stderr }) => stdout + stderr).join('');
      const failure = answers.some(({ code }) => code !== 0) ? output : undefined;
      timings.set(page, { ...timingSince(startMs, output), failure });
    }
    return timings;
  } finally {
    server.stdin.end();
    await ended;
  }
}

function start(place: Place, script: string): ChildProcessWithoutNullStreams {
  const [program = '', ...args] = place.commandLine(script);
  return spawn(program, args);
}

function timingSince(startMs: number, output: string): Timing {
  const ms = performance.now() - startMs;
  return { ms, worstMs: ms, bytes: output.length, isPartial: isPartial(output) };
}

async function logIn(place: Place, server: ChildProcessWithoutNullStreams): Promise<Curl> {
  let printed = '';
  for await (const line of createInterface({ input: server.stdout, signal: AbortSignal.timeout(LIMIT_S * 1000) })) {
    printed += `${line}\n`;
    if (line.startsWith('Log in')) break;
  }
  server.stdout.resume();
  const [, url, user, password] = /(http:\S+)\nLog in as (\S+) with the password (\S+)/.exec(printed) ?? [];
  if (url === undefined) throw new Error(`the dashboard did not start: ${printed}${String(server.stderr.read())}`);
  const curl: Curl = (path, ...options) =>
    shellCommand('curl', '-sSN', '--fail-with-body', '--noproxy', '*', `-m${LIMIT_S}`, ...options, `${url}api/${path}`);
  const login = curl('login', '-i', '-H', 'Content-Type: application/json', '-d', '@-');
  const answer = await runChecked(place.commandLine(login), { input: JSON.stringify({ user, password }) });
  const cookie = /^set-cookie: ([^;]+)/im.exec(answer)?.[1] ?? '';
  return (path) => curl(path, '-b', cookie);
}

async function timeStream(place: Place, curl: Curl): Promise<Map<string, Timing>> {
  const timings = new Map<string, Timing>();
  const startMs = performance.now();
  // The stream ends with the dashboard.
  const stream = start(place, curl('stream'));
  let topic = '';
  for await (const line of createInterface({ input: stream.stdout })) {
    const [, field, value = ''] = /^(event|data): (.*)/.exec(line) ?? [];
    if (field === 'event') topic = value;
    if (field !== 'data') continue;
    for (const [page, isComplete] of Object.entries(STREAMED))
      if (!timings.has(page) && isComplete(topic, value)) timings.set(page, timingSince(startMs, value));
    if (timings.size === Object.keys(STREAMED).length) {
      stream.stdout.destroy();
      return timings;
    }
  }
  throw new Error(`the dashboard's stream ended after it had filled only: ${[...timings.keys()].join(', ')}`);
}
