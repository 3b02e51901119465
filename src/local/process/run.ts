import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../paths.ts';
import { labEnvironment } from './launch.ts';

export interface RunResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly input?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly timeoutMs?: number;
  /** Gets the error output as it arrives. */
  readonly onStderr?: ((text: string) => void) | undefined;
}

/** Runs a program to completion, with Kornak's commands on its PATH. A failure is reported in `code`. */
export function run([program = '', ...args]: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const env = labEnvironment({ PATH: `${join(PACKAGE_ROOT, 'bin')}:${process.env['PATH']}`, ...options.env });
  const timeout = options.timeoutMs ?? 120_000;
  return new Promise((resolve) => {
    const child = execFile(program, args, { timeout, maxBuffer: 1e8, env }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : error === null ? 0 : 1, stdout, stderr });
    });
    if (options.onStderr !== undefined) child.stderr?.on('data', options.onStderr);
    child.stdin?.on('error', () => undefined).end(options.input ?? '');
  });
}

/** Like `run`, but a failure rejects. Returns the standard output. */
export async function runChecked(command: readonly string[], options: RunOptions = {}): Promise<string> {
  const { code, stdout, stderr } = await run(command, options);
  if (code !== 0) throw new Error(`${command.join(' ')} exited with code ${code}: ${stderr.trim()}`);
  return stdout;
}
