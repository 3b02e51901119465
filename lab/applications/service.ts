// A running application that serves HTTP on its machine's loopback interface. Only `supervise` restarts it.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Program } from '../../src/local/process/launch.ts';
import { run } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import type { Mode } from './application.ts';
import type { Deployment } from './deployment.ts';

const START_MS = 240_000;
/** Longer than PgBouncer holds a client during a switchover. */
const REQUEST_SECONDS = 45;
const RESTART_MS = 1_000;
const RESTARTS_MAX = 20;

let nextPort = 3000;

export interface HttpRequest {
  readonly json?: unknown;
  readonly form?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** The name of a cookie jar. */
  readonly cookies?: string;
}

export interface ServiceOptions {
  readonly command: (port: number) => readonly string[];
  readonly env?: (port: number) => NodeJS.ProcessEnv;
  /** Resolves only if the application has confirmed that it stored `id`. */
  readonly store: (service: Service, id: string) => Promise<unknown>;
  /** Resolves when the application is ready. It is repeated until then. */
  readonly open: (service: Service) => Promise<unknown>;
}

export class Service {
  readonly name: string;
  readonly #port = nextPort++;
  readonly #deployment: Deployment;
  readonly #launch: () => Program;
  readonly #logFile: string;
  readonly #store: ServiceOptions['store'];
  #program: Program;
  #isSupervised = false;
  #restarts = 0;

  static async start(deployment: Deployment, mode: Mode, options: ServiceOptions): Promise<Service> {
    const service = new Service(deployment, mode, options);
    const isSettled = async (): Promise<boolean> => !service.isRunning || options.open(service).then(() => true);
    try {
      await until(`${service.name} is ready`, isSettled, START_MS);
      if (!service.isRunning) throw new Error(`${service.name} has ended`);
      return service;
    } catch (cause) {
      service.stop();
      throw new Error(`${service.name} did not start:\n${service.log}`, { cause });
    }
  }

  private constructor(deployment: Deployment, mode: Mode, { command, env, store }: ServiceOptions) {
    this.name = `${basename(deployment.dir)} (${mode})`;
    this.#deployment = deployment;
    this.#store = store;
    this.#logFile = join(deployment.dir, `${mode}.log`);
    this.#launch = () => deployment.launch(command(this.#port), env?.(this.#port) ?? {}, this.#logFile);
    this.#program = this.#launch();
  }

  /** Its process runs, or is about to be restarted. */
  get isRunning(): boolean {
    return this.#isSupervised || this.#program.exitCode === undefined;
  }

  get restarts(): number {
    return this.#restarts;
  }

  /** Restarts it after each exit, as systemd would. Resolves after `stop`, or when it has exited too often. */
  async supervise(): Promise<void> {
    this.#isSupervised = true;
    while (this.#restarts < RESTARTS_MAX) {
      const outcome = await this.#program.ended;
      await sleep(RESTART_MS);
      if (!this.#isSupervised) return;
      console.log(`restarting ${this.name}, which ended with ${outcome}:\n${this.log}`);
      this.#restarts += 1;
      this.#program = this.#launch();
    }
    this.#isSupervised = false;
  }

  /** The end of its output. */
  get log(): string {
    return readFileSync(this.#logFile, 'utf8').slice(-4_000);
  }

  /** Stores `id` as the application's users would: as an order, a page or a job. A `DriverWriter` can repeat it. */
  async request(id: string): Promise<string> {
    await this.#store(this, id);
    return id;
  }

  /** Returns the body, and does not follow a redirect. A status from 400 rejects. */
  async http(path: string, { json, form = {}, headers = {}, cookies }: HttpRequest = {}): Promise<string> {
    const { host, dir } = this.#deployment;
    const jar = join(dir, `${this.#port}-${cookies}.cookies`);
    const curl = ['curl', '-sS', '--fail-with-body', '--noproxy', '*', '--max-time', `${REQUEST_SECONDS}`];
    const { code, stdout, stderr } = await run([
      ...host.enter,
      ...curl,
      ...Object.entries(headers).flatMap(([name, value]) => ['--header', `${name}: ${value}`]),
      ...Object.entries(form).flatMap(([name, value]) => ['--data-urlencode', `${name}=${value}`]),
      ...(json === undefined ? [] : ['--json', JSON.stringify(json)]),
      ...(cookies === undefined ? [] : ['--cookie', jar, '--cookie-jar', jar]),
      `http://127.0.0.1:${this.#port}${path}`,
    ]);
    if (code !== 0) throw new Error(`${this.name}: ${path}: ${stderr.trim()} ${stdout.slice(0, 300)}`);
    return stdout;
  }

  stop(): void {
    this.#isSupervised = false;
    if (this.isRunning) process.kill(-this.#program.id.pid, 'SIGKILL');
  }
}

/** Returns the pattern's first group, or all that it matched. Throws if an application's output does not match. */
export function mustMatch(output: string, pattern: RegExp): string {
  const match = pattern.exec(output);
  if (match === null) throw new Error(`expected ${String(pattern)} in: ${output.slice(-2_000)}`);
  return match[1] ?? match[0];
}
