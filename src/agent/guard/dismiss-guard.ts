import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { connect } from 'node:net';
import type { Request } from '../../guard/protocol.ts';
import { openStateDir, shortSocketPath } from '../../guard/socket-server.ts';

const ANSWER_MS = 1_000;

/**
 * Asks the guard to exit, and waits until it has exited or refused. The guard decides whether exiting is safe.
 * Never rejects: an idle guard that is not reached exits by itself a minute later.
 */
export async function dismissGuard(stateDir: string): Promise<void> {
  try {
    const stateDirFd = openStateDir(stateDir);
    const socket = connect({ path: shortSocketPath(stateDirFd) });
    const request: Request = { id: 0, op: 'exit' };
    // Only a refusal is answered.
    socket.on('data', () => socket.destroy());
    socket.write(`${JSON.stringify(request)}\n`);
    await once(socket, 'close', { signal: AbortSignal.timeout(ANSWER_MS) }).finally(() => {
      socket.destroy();
      closeSync(stateDirFd);
    });
  } catch {
    // No guard runs, or it did not answer in time.
  }
}
