import { spawn } from 'node:child_process';
import { resumerProgram } from '../../own-programs.ts';
import type { ConsoleLogin } from './console.ts';

export interface ResumerOrder {
  readonly login: ConsoleLogin;
  readonly recordFile: string;
  readonly id: string;
  readonly delayMs: number;
}

const READY_WITHIN_MS = 5_000;

/** Resolves once the resumer is running in its own session, with a function that ends it. */
export function startResumer(order: ResumerOrder): Promise<() => void> {
  const child = spawn(process.execPath, [resumerProgram], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const dismiss = (): void => void child.kill('SIGKILL');
  const timer = setTimeout(dismiss, READY_WITHIN_MS);
  child.unref();
  // The order has the password, so it is not passed as an argument.
  child.stdin.on('error', () => undefined).end(JSON.stringify(order));
  return new Promise<() => void>((resolve, reject) => {
    child.on('error', reject);
    child.once('exit', (code, signal) => reject(new Error(`it ended with ${signal ?? `code ${code}`}`)));
    child.stdout.once('data', () => {
      child.stdout.destroy();
      resolve(dismiss);
    });
  }).finally(() => clearTimeout(timer));
}
