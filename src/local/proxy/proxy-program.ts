// A real HAProxy, PgBouncer or router that can be stopped, killed and started again.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryConnecting } from '../../system/tcp-probe.ts';
import { KORNAK } from '../cluster/product.ts';
import { LOOPBACK } from '../network/host.ts';
import { findProgram, launch, type Program } from '../process/launch.ts';
import { AS_POSTGRES } from '../process/postgres-account.ts';
import { holdsWithin } from '../wait.ts';

export type ProxyProgramName = 'haproxy' | 'pgbouncer' | 'router';

export interface ProxyProgramOptions {
  readonly name: ProxyProgramName;
  /** Its configuration. The log is written beside it. */
  readonly file: string;
  /** `start` waits until this port accepts connections. */
  readonly port?: number | undefined;
  readonly onStart?: ((program: Program) => void) | undefined;
}

const READY_WITHIN_MS = 30_000;
const STOP_WITHIN_MS = 5_000;

/** Debian installs both in /usr/sbin, which is not on an ordinary user's PATH. */
function pathOf(name: string): string | undefined {
  return findProgram(name) ?? [join('/usr/sbin', name)].find((path) => existsSync(path));
}

export function missingProxies(): readonly string[] {
  return ['haproxy', 'pgbouncer'].filter((name) => pathOf(name) === undefined);
}

function commandOf({ name, file }: ProxyProgramOptions): readonly string[] {
  if (name === 'router') return KORNAK.agent('router', file);
  if (name === 'haproxy') return [pathOf(name) ?? name, '-db', '-f', file];
  // PgBouncer refuses to run as root, and a change of user clears the signal for orphans.
  const prefix = AS_POSTGRES.length === 0 ? [] : [...AS_POSTGRES, '--pdeathsig', 'KILL'];
  return [...prefix, pathOf(name) ?? name, file];
}

export class ProxyProgram {
  readonly file: string;
  readonly #options: ProxyProgramOptions;
  #program: Program | undefined;

  constructor(options: ProxyProgramOptions) {
    this.#options = options;
    this.file = options.file;
  }

  async start(): Promise<void> {
    const { name, port, onStart } = this.#options;
    const program = launch({ command: commandOf(this.#options), logFile: `${this.file}.log`, orphanSignal: 'TERM' });
    this.#program = program;
    onStart?.(program);
    if (port === undefined) return;
    const isSettled = await holdsWithin(async () => program.exitCode !== undefined || accepts(port), READY_WITHIN_MS);
    if (!isSettled || program.exitCode !== undefined) throw new Error(`${name} did not start: ${this.log().trim()}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.#program?.signal(signal);
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.#program?.ended;
  }

  /** A proxy has nothing to clean up, but a router unregisters its proxies. */
  async stop(): Promise<void> {
    if (this.#options.name === 'router' && this.#program !== undefined) {
      this.signal('SIGTERM');
      await holdsWithin(() => this.#program?.exitCode !== undefined, STOP_WITHIN_MS);
    }
    await this.kill();
  }

  log(): string {
    return existsSync(`${this.file}.log`) ? readFileSync(`${this.file}.log`, 'utf8') : '';
  }
}

async function accepts(port: number): Promise<boolean> {
  return (await tryConnecting(LOOPBACK, port, READY_WITHIN_MS)).kind === 'accepted';
}
