// Runs pgbench against the primary, and restarts it whenever it loses its connection.
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PASSWORDS, type TestCluster } from '../../../support/kornak-cluster.ts';

const FILL_MS = 3_600_000;
const AGAIN_MS = 300;

function pgbench({ members }: TestCluster, args: readonly string[], signal: AbortSignal): Promise<unknown> {
  const hosts = members.map(({ port }) => `127.0.0.1:${port}`).join();
  const dsn = `postgres://postgres@${hosts}/postgres?target_session_attrs=read-write`;
  const env = { ...process.env, PGPASSWORD: PASSWORDS.superuser };
  return promisify(execFile)('pgbench', [...args, dsn], { env, signal });
}

/** Some 15 MiB for each unit of `scale`. */
export async function fill(cluster: TestCluster, scale: number): Promise<void> {
  await pgbench(cluster, ['--initialize', '--quiet', `--scale=${scale}`], AbortSignal.timeout(FILL_MS));
}

export async function keepLoaded(cluster: TestCluster, signal: AbortSignal): Promise<void> {
  while (!signal.aborted)
    await pgbench(cluster, ['--no-vacuum', '--client=8', '--time=3600'], signal).catch(() => sleep(AGAIN_MS));
}
