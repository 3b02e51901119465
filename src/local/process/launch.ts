// Starts every long-running program of the lab: etcd, agents and load generators.
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { isExecutable, pathDirs } from '../../system/executable.ts';
import { identify, type ProcessId } from './processes.ts';

export interface LaunchOptions {
  readonly command: readonly string[];
  /** Output is appended here, or discarded when undefined. */
  readonly logFile?: string | undefined;
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** What the kernel sends the program if this process dies first. */
  readonly orphanSignal: 'TERM' | 'KILL';
}

export interface Program {
  readonly id: ProcessId;
  /** undefined while it runs, null if a signal ended it. */
  readonly exitCode: number | null | undefined;
  /** Resolves with how it ended, such as `code 1` or `SIGKILL`. */
  readonly ended: Promise<string>;
  signal(signal: NodeJS.Signals): void;
}

/** Variables that would override the configuration the lab writes, or redirect its clients. */
const OVERRIDES = /^(PATRONI|PATRONICTL|KORNAK|KORNAKCTL|ETCD|ETCDCTL)_|^(DCS_URL|NOTIFY_SOCKET)$|^PG[A-Z]/;

/** The environment for a program of the lab: ours without the overrides, plus `added`. */
export function labEnvironment(added: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !OVERRIDES.test(name));
  return { ...Object.fromEntries(kept), ...added };
}

/** The program gets its own session, so a Ctrl-C in the terminal reaches only us. */
export function launch({ command, logFile, env, orphanSignal }: LaunchOptions): Program {
  const setpriv = findProgram('setpriv');
  const [file = '', ...args] =
    setpriv === undefined ? command : [setpriv, '--pdeathsig', orphanSignal, '--', ...command];
  const output = logFile === undefined ? 'ignore' : openSync(logFile, 'a', 0o600);
  const child = spawn(file, args, {
    cwd: '/',
    detached: true,
    env: labEnvironment(env),
    stdio: ['ignore', output, output],
  });
  if (output !== 'ignore') closeSync(output);
  return {
    id: identify(child.pid ?? 0),
    get exitCode() {
      return child.signalCode === null ? (child.exitCode ?? undefined) : null;
    },
    ended: new Promise((resolve) => {
      child.once('exit', (code, signal) => resolve(signal ?? `code ${code}`));
      child.on('error', (error) => resolve(error.message));
    }),
    signal: (signal) => void child.kill(signal),
  };
}

/** Looks a program up in PATH. */
export function findProgram(name: string): string | undefined {
  return pathDirs()
    .map((dir) => join(dir, name))
    .find(isExecutable);
}
