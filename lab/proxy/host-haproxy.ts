// An HAProxy on a host of the lab: a local proxy, or the stand-in for a cloud's load balancer.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newerPrograms } from '../debian/newer-programs.ts';
import { selectedDebian } from '../machines/images.ts';
import type { Host } from '../../src/local/network/host.ts';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { run, runChecked } from '../../src/local/process/run.ts';

/** Writes `path`.cfg and logs to `path`.log. Rejects a configuration that causes a warning. */
export async function startHaproxy(host: Host, config: string, path: string): Promise<Program> {
  const program = selectedDebian() === 13 ? join(await newerPrograms(13), 'bin/haproxy') : 'haproxy';
  const command = [...host.launchPrefix, program, '-db', '-f', `${path}.cfg`];
  await writeFile(`${path}.cfg`, `${config}\n`);
  await runChecked([...command, '-c', '-dW']);
  return launch({ command, logFile: `${path}.log`, orphanSignal: 'KILL' });
}

/** Like a cloud's balancer, it knows only the health URLs, never retries, and resets a failing target's sessions. */
export function balancerConfig(targets: readonly string[]): string {
  const listeners = Object.entries({ write: 5000, read: 5001, pool: 6432 }).flatMap(([way, port]) => [
    `listen ${way}`,
    `bind :${port}`,
    `option httpchk GET /${way}`,
    ...targets.map((address) => `server ${address} ${address}:${port}`),
  ]);
  return `global
maxconn 1000
defaults
retries 0
timeout connect 5s
timeout client 350s
timeout server 350s
default-server check port 5002 inter 1s fall 2 rise 2 on-marked-down shutdown-sessions
${listeners.join('\n')}`;
}

/** The status of a GET from `host`, or 0 without an answer. */
export async function httpStatus(host: Host, url: string): Promise<number> {
  const curl = ['curl', '-s', '--max-time', '5', '--noproxy', '*', '-o', '/dev/null', '-w', '%{http_code}'];
  return Number((await run([...host.enter, ...curl, url])).stdout);
}
