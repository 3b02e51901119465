// Runs pgbench against whichever member is the primary.
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PASSWORDS } from '../../src/local/cluster/member.ts';

/** A cluster, or a proxy in front of it. */
export interface Members {
  readonly members: readonly { readonly host: { readonly address: string }; readonly port: number }[];
}

const FILL_MS = 3_600_000;
const AGAIN_MS = 300;

/** A libpq URL that finds the primary. */
export function primaryUrl({ members }: Members, user: string): string {
  const hosts = members.map(({ host, port }) => `${host.address}:${port}`).join();
  return `postgres://${user}@${hosts}/postgres?target_session_attrs=read-write&connect_timeout=5`;
}

function pgbench(cluster: Members, args: readonly string[], signal: AbortSignal): Promise<unknown> {
  const dsn = primaryUrl(cluster, 'postgres');
  const env = { ...process.env, PGPASSWORD: PASSWORDS.superuser };
  return promisify(execFile)('pgbench', [...args, dsn], { env, signal });
}

/** Creates about 15 MiB for each unit of `scale`. */
export async function fill(cluster: Members, scale: number): Promise<void> {
  await pgbench(cluster, ['--initialize', '--quiet', `--scale=${scale}`], AbortSignal.timeout(FILL_MS));
}

/** Runs the clients until the signal aborts, and restarts them whenever they lose their connections. */
export async function keepLoaded(
  cluster: Members,
  signal: AbortSignal,
  clients: readonly string[] = ['--client=8'],
): Promise<void> {
  while (!signal.aborted)
    await pgbench(cluster, ['--no-vacuum', ...clients, '--time=3600'], signal).catch(() => sleep(AGAIN_MS));
}
