import { spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { ALREADY_RUNNING_EXIT_CODE } from '../../guard/protocol.ts';
import { readAt } from '../../system/read-range.ts';

export interface GuardPlace {
  /** Canonical path: the guard compares it with the kernel's names of working directories. */
  readonly dataDir: string;
  readonly stateDir: string;
  /** Path of the guard's main.js. */
  readonly program: string;
}

const logBytesMax = 1_048_576;
const reportedBytesMax = 2_048;
/** A guard that exits within this time has failed to start. It can wait up to 5 s for its lock. */
const startupMs = 10_000;
/** Symbolic links are not followed: the directory belongs to the PostgreSQL account, and the agent may run as root. */
const appendFlags = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NOFOLLOW;
const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW;

/** Node.js options that keep the guard within 15 MB. It mostly reads /proc, so it gains nothing from a JIT compiler. */
export function guardNodeOptions(nodeVersion: string): string[] {
  // Up to Node.js 22, --jitless prints a warning unless WebAssembly is disabled too. Node.js 24 rejects that option.
  const disableWasm = Number.parseInt(nodeVersion, 10) <= 22 ? ['--no-expose-wasm'] : [];
  return [
    '--jitless',
    ...disableWasm,
    '--max-old-space-size=16',
    '--max-semi-space-size=1',
    '--single-threaded',
    '--v8-pool-size=0',
  ];
}

/**
 * Starts the guard in its own session, so that it outlives the agent and misses signals sent to the agent's process group.
 * It inherits only PATH: no secrets and no NODE_OPTIONS. `onFailure` is called if it cannot be spawned or exits during startup,
 * unless it exits because the data directory already has a guard.
 */
export async function startGuard(
  { dataDir, stateDir, program }: GuardPlace,
  onFailure: (why: string) => void,
): Promise<void> {
  const logPath = join(stateDir, 'guard.log');
  // Asynchronous, because opening a file for writing blocks on a stalled disk.
  const log = await open(logPath, appendFlags, 0o600);
  try {
    const { size } = await log.stat();
    const outputOffset = size > logBytesMax ? 0 : size;
    if (size > logBytesMax) await log.truncate();
    const options = guardNodeOptions(process.versions.node);
    const guard = spawn(process.execPath, [...options, program, dataDir, stateDir], {
      cwd: '/',
      detached: true,
      env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin' },
      stdio: ['ignore', log.fd, log.fd],
    });
    const startedAt = performance.now();
    guard.on('error', (error) => onFailure(error.message));
    guard.on('exit', (code, signal) => {
      if (code === ALREADY_RUNNING_EXIT_CODE || performance.now() - startedAt > startupMs) return;
      const outcome = signal === null ? `exited with code ${code}` : `was terminated by ${signal}`;
      void describeOutput(logPath, outputOffset).then((output) => onFailure(`it ${outcome}; ${output}`));
    });
    guard.unref();
  } finally {
    await log.close();
  }
}

/** Quotes, on one line, what was appended to the log after `offset`. Never rejects. */
async function describeOutput(logPath: string, offset: number): Promise<string> {
  try {
    const bytes = await readAt(logPath, offset, reportedBytesMax, readFlags);
    const output = bytes.toString().replaceAll(/\s+/g, ' ').trim();
    return output === '' ? `it wrote nothing to ${logPath}` : `output in ${logPath}: ${output}`;
  } catch (error) {
    return `its output could not be read: ${String(error)}`;
  }
}
