// The agents that the table can run. Each member runs its own copy, as `postgres`, like the packaged service.
import { existsSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { SUPERVISE } from '../../../src/local/cluster/member-processes.ts';
import { kornakAt, PATRONI, type Product } from '../../../src/local/cluster/product.ts';
import { runChecked } from '../../../src/local/process/run.ts';

export interface Agent {
  readonly product: Product;
  /** A primary must serve this long after a mishap, at the latest. */
  readonly limitMs: number;
  /** How long it must then keep serving. This covers at least one cycle of the agent. */
  readonly holdMs: number;
  /** The files that the agent keeps for itself, relative to the member's directory. */
  readonly state: readonly string[];
  install(target: string): Promise<void>;
  /** The command line of the copy in `dir`, without the configuration file. */
  command(dir: string): readonly string[];
}

/** Makes real copies, because a hard link would share its content, mode and owner with the original. */
export async function copyInto(target: string, from: string, tarArguments: readonly string[]): Promise<void> {
  await mkdir(target, { recursive: true });
  const script = 'tar -c -C "$1" "${@:3}" | tar -x -C "$2"';
  await runChecked(['bash', '-o', 'pipefail', '-c', script, 'bash', from, target, ...tarArguments]);
}

/** `root` is a built checkout of Kornak, or Patroni's source. */
export function agentAt(root: string): Agent {
  return existsSync(join(root, 'patroni.py')) ? patroni(root) : kornak(root);
}

function kornak(root: string): Agent {
  return {
    product: kornakAt(root),
    limitMs: 30_000,
    holdMs: 5_000,
    state: ['data.kornak'],
    async install(target) {
      const unused = ['*.map', '*.ts', '*.tsbuildinfo', 'dist/local', 'dist/lab', 'dist/sim'];
      await copyInto(target, root, [...unused.map((pattern) => `--exclude=${pattern}`), 'bin', 'dist', 'package.json']);
      // No mishap follows this link.
      await symlink(join(root, 'node_modules'), join(target, 'node_modules'));
    },
    // The supervisor restarts a crashed agent, as systemd would.
    command: (dir) => [process.execPath, join(dir, 'bin/kornak'), SUPERVISE],
  };
}

function patroni(root: string): Agent {
  return {
    product: PATRONI,
    // Three times its ttl.
    limitMs: 90_000,
    holdMs: 12_000,
    state: ['data/patroni.dynamic.json', 'pgpass'],
    install: (target) => copyInto(target, root, ['patroni.py', 'patroni']),
    command: (dir) => ['/usr/bin/python3', join(dir, 'patroni.py')],
  };
}
