import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DEBIAN_BIN_DIR } from '../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import type { TestMember } from './kornak-cluster.ts';

const run = promisify(execFile);

/** Runs pg_ctl on a member's server, as an operator would, bypassing the agent. */
export async function pgCtl(member: TestMember, command: 'start' | 'stop' | 'promote'): Promise<void> {
  const detached = command === 'start' ? ['-l', join(member.dir, 'by-hand.log')] : [];
  const mode = command === 'stop' ? ['-m', 'fast'] : [];
  const args = [join(DEBIAN_BIN_DIR, 'pg_ctl'), command, '-w', '-s', '-D', member.dataDir, ...mode, ...detached];
  const [file = '', ...rest] = [...AS_POSTGRES, ...args];
  await run(file, rest, { cwd: '/', timeout: 60_000 });
}
