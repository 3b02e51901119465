// Runs floor-member.ts once for each member of a cluster, on that member's server and disks.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { Member } from '../../src/local/cluster/member.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { until } from '../../src/local/wait.ts';
import type { FloorOrder } from './floor-member.ts';

const PROGRAM = join(PACKAGE_ROOT, 'build/bench/floor-member.mjs');

export class Floor {
  /** The leader comes first. */
  readonly programs: Program[] = [];

  async start(primary: Member, members: readonly Member[], etcdUrl: string): Promise<void> {
    // Compiled, because a TypeScript loader would be measured too.
    const entryPoints = [join(import.meta.dirname, 'floor-member.ts')];
    await build({ entryPoints, outfile: PROGRAM, bundle: true, platform: 'node', format: 'esm', packages: 'external' });
    const [heartbeatPort = 0] = await freePorts(1);
    for (const member of new Set([primary, ...members])) {
      const { dir, dataDir, target } = member;
      const directories = [dataDir, join(dataDir, 'pg_wal'), dir];
      const role = { isLeader: member === primary, isSynchronous: this.programs.length === 1 };
      const order: FloorOrder = { ...role, etcdUrl, heartbeatPort, postgres: target, directories };
      const logFile = join(dir, 'floor.log');
      const env = { FLOOR_ORDER: JSON.stringify(order) };
      this.programs.push(launch({ command: [process.execPath, PROGRAM], logFile, env, orphanSignal: 'KILL' }));
      const output = await until('the floor starts', async () => (await readFile(logFile, 'utf8')) || undefined);
      if (!output.startsWith('ready')) throw new Error(`the floor did not start: ${output}`);
    }
  }

  async stop(): Promise<void> {
    for (const program of this.programs) program.signal('SIGKILL');
    await Promise.all(this.programs.map(({ ended }) => ended));
  }
}
