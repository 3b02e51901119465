// Clients of the installed cluster, on the application's machine.
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { InstalledCluster } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { until } from '../../../src/local/wait.ts';

export interface Session {
  /** Runs one more statement, and ends the session. Returns `alive`, or psql's error. */
  finish(): Promise<string>;
}

/** A session that has run `first`, and then stays idle. */
export async function openSession(cluster: InstalledCluster, url: string, first = 'BEGIN'): Promise<Session> {
  const marker = join(cluster.dir, randomUUID());
  const wait = `touch ${marker}; while [ -e ${marker} ] && [ ! -s ${marker} ]; do sleep 0.5; done`;
  const input = `${first};\n\\! ${wait}\nSELECT 'alive';\n`;
  const ended = cluster.onApp(['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', `${url}&tcp_user_timeout=10000`], { input });
  await until(`a session has run "${first}"`, () => existsSync(marker));
  return {
    async finish() {
      await writeFile(marker, 'continue');
      const { stdout, stderr } = await ended;
      return stdout.endsWith('alive\n') ? 'alive' : stderr;
    },
  };
}

/** The primary, and then the replicas. */
export async function roles(cluster: InstalledCluster): Promise<[InstalledNode, InstalledNode, InstalledNode]> {
  const primary = await cluster.healthy();
  const [first, second] = cluster.nodes.filter((node) => node !== primary);
  if (first === undefined || second === undefined) throw new Error('the cluster needs three nodes');
  return [primary, first, second];
}
