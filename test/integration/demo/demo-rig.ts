// Runs `kornak demo` as a user would, in a directory that is removed after the test.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { argumentsOf, liveProcesses } from '../../../src/local/process/processes.ts';
import { workingDirectory } from '../../../src/system/process-table.ts';

const kornak = fileURLToPath(new URL('../../../bin/kornak', import.meta.url));

interface RunningDemo {
  readonly process: ChildProcess;
  text(): string;
  /** The exit code, or the signal that ended it. */
  readonly ended: Promise<unknown>;
}

export class DemoRig {
  readonly dir: string;
  readonly #node: string;
  readonly #path: string;

  /** `binDirs` go first on PATH, which is where the demo looks for PostgreSQL. */
  constructor({ node = process.execPath, binDirs = [] }: { node?: string; binDirs?: readonly string[] } = {}) {
    const parent = mkdtempSync(join(tmpdir(), 'kornak-test-'));
    // The postgres account must be able to enter.
    chmodSync(parent, 0o755);
    onTestFinished(() => rmSync(parent, { recursive: true, force: true }));
    this.dir = join(parent, 'demo');
    this.#node = node;
    this.#path = [...binDirs, process.env['PATH']].join(delimiter);
  }

  start(...args: readonly string[]): RunningDemo {
    const child = spawn(this.#node, [kornak, 'demo', '--dir', this.dir, ...args], {
      cwd: '/',
      env: { ...process.env, PATH: this.#path },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    const collect = (chunk: string): void => {
      text += chunk;
    };
    child.stdout.setEncoding('utf8').on('data', collect);
    child.stderr.setEncoding('utf8').on('data', collect);
    const ended = once(child, 'close').then(([code, signal]: unknown[]) => code ?? signal);
    onTestFinished(async () => {
      child.kill('SIGTERM');
      await ended;
    });
    return { process: child, ended, text: () => text };
  }

  async run(...args: readonly string[]): Promise<{ readonly code: unknown; readonly text: string }> {
    const running = this.start(...args);
    return { code: await running.ended, text: running.text() };
  }

  /** The command lines of processes that work in the demo's directory or were given a path in it. */
  leftProcesses(): readonly (readonly string[])[] {
    const belongs = (pid: number): boolean =>
      [workingDirectory(pid) ?? '', ...argumentsOf(pid)].some((text) => text.includes(`${this.dir}/`));
    return liveProcesses().flatMap(({ pid }) => (belongs(pid) ? [argumentsOf(pid)] : []));
  }
}

export function lastLine(text: string): string {
  return text.trimEnd().split('\n').at(-1) ?? '';
}

/** The last line of a demo that has failed over without a loss. */
export const RECOVERED = /^demo: recovered=yes outage=\d+\.\d\ds acknowledged=\d+ lost=0 streaming=2\/2 errors=\d+$/;
