// One cluster member: an agent with its guard and PostgreSQL server.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from 'pg';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type Host, LOOPBACK_HOST } from '../network/host.ts';
import { launch, type Program } from '../process/launch.ts';
import { killAll, processesIn, signalAll, waitForExit } from '../process/processes.ts';
import { run, type RunResult } from '../process/run.ts';
import { withTimeout } from '../wait.ts';
import { newClient, type Row, type SqlTarget } from '../writer/session.ts';
import { abortProcesses, allOf, type MemberProcesses, memberProcesses } from './member-processes.ts';
import { type AgentCommand, KORNAK, type Product } from './product.ts';
import { derivedLoginHeader } from './rest-login.ts';

export const PASSWORDS = { superuser: 'sup-3r-s3cret', replication: 'r3pl-s3cret', rewind: 'r3w1nd-s3cret' } as const;

export interface MemberOptions {
  readonly name: string;
  /** Without symbolic links. By default it holds `data`, `kornak.yml` and `agent.log`. */
  readonly dir: string;
  readonly port: number;
  readonly apiPort: number;
  readonly host?: Host | undefined;
  readonly product?: Product | undefined;
  /** Overrides the product's command line. */
  readonly command?: AgentCommand | undefined;
  readonly dataDir?: string | undefined;
  readonly file?: string;
  readonly logFile?: string;
  readonly superuserPassword?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly onStart?: (program: Program) => void;
}

export interface ApiResponse {
  readonly status: number;
  readonly text: string;
  /** Empty unless the body is a JSON object. */
  readonly json: Readonly<Record<string, unknown>>;
}

export interface ApiRequest {
  readonly method?: string;
  readonly body?: unknown;
  readonly timeoutMs?: number;
}

const SHUTDOWN_WITHIN_MS = 20_000;

export class Member {
  readonly name: string;
  readonly dir: string;
  readonly dataDir: string;
  readonly file: string;
  readonly logFile: string;
  readonly port: number;
  readonly apiPort: number;
  readonly host: Host;
  readonly product: Product;
  /** Connects as the superuser, on a path that network faults do not affect. */
  readonly target: SqlTarget;
  readonly #options: MemberOptions;
  #agent: Program | undefined;
  #isRetired = false;

  constructor(options: MemberOptions) {
    const { name, dir, port, superuserPassword = PASSWORDS.superuser } = options;
    this.name = name;
    this.dir = dir;
    this.dataDir = options.dataDir ?? join(dir, 'data');
    this.file = options.file ?? join(dir, 'kornak.yml');
    this.logFile = options.logFile ?? join(dir, 'agent.log');
    this.port = port;
    this.apiPort = options.apiPort;
    this.host = options.host ?? LOOPBACK_HOST;
    this.product = options.product ?? KORNAK;
    this.target = { name, host: this.host.controlAddress, port, user: 'postgres', password: superuserPassword };
    this.#options = options;
  }

  /** Starts the agent. `flags` go before the configuration file, and `prefix` before the whole command. */
  start(flags: readonly string[] = [], prefix: readonly string[] = []): void {
    if (this.#isRetired) return;
    const { command = this.product.agent, env, onStart } = this.#options;
    const line = [...this.host.launchPrefix, ...prefix, ...command(...flags, this.file)];
    this.#agent = launch({ command: line, logFile: this.logFile, env, orphanSignal: 'TERM' });
    onStart?.(this.#agent);
  }

  /** The process that `start` launched, which is the supervisor if there is one. */
  get agentPid(): number {
    return this.#agent?.id.pid ?? 0;
  }

  /** undefined until the agent has exited, null if a signal ended it. */
  get exitCode(): number | null | undefined {
    return this.#agent?.exitCode;
  }

  get isRunning(): boolean {
    return this.#agent !== undefined && this.#agent.exitCode === undefined;
  }

  signal(signal: NodeJS.Signals): void {
    this.#agent?.signal(signal);
  }

  async exited(withinMs = 30_000): Promise<number | null> {
    if (this.#agent === undefined) throw new Error(`the agent of ${this.name} was never started`);
    await withTimeout(this.#agent.ended, withinMs).catch((error: unknown) => {
      throw new Error(`the agent of ${this.name} did not exit within ${withinMs} ms`, { cause: error });
    });
    return this.exitCode ?? null;
  }

  processes(): MemberProcesses {
    return memberProcesses(this.dataDir, this.file, this.#agent?.id);
  }

  /** Every process whose working directory is the data directory. */
  postgresPids(): Promise<readonly number[]> {
    return Promise.resolve(processesIn(this.dataDir));
  }

  guardPid(): Promise<number | undefined> {
    return Promise.resolve(this.processes().guard[0]?.pid);
  }

  /** Kills only the process that `start` launched. */
  async killAgent(): Promise<void> {
    this.signal('SIGKILL');
    await this.exited();
  }

  /** Signals the postmaster and all its children. */
  killPostgres(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    signalAll(this.processes().postgres, signal);
    return Promise.resolve();
  }

  /** Like a power failure: kills the agent, the guard and PostgreSQL at once. */
  async killNode(): Promise<void> {
    await killAll(`the processes of ${this.name}`, () => allOf(this.processes()));
    await this.#agent?.ended;
  }

  /** Like a paused machine. The second pass catches processes that were forked during the first. */
  freeze(): Promise<void> {
    for (let pass = 0; pass < 2; pass += 1) signalAll(allOf(this.processes()), 'SIGSTOP');
    return Promise.resolve();
  }

  thaw(): Promise<void> {
    signalAll(allOf(this.processes()), 'SIGCONT');
    return Promise.resolve();
  }

  /** Shuts down cleanly, so that the next start of this data directory needs no crash recovery. */
  async shutDown(): Promise<void> {
    await this.thaw();
    const { supervisor, agent } = this.processes();
    signalAll(supervisor.length > 0 ? supervisor : agent, 'SIGTERM');
    await waitForExit([...supervisor, ...agent], SHUTDOWN_WITHIN_MS);
    await this.abort();
  }

  /** Ends all processes as quickly as possible. Later calls of `start`, such as a pending repair, do nothing. */
  async abort(): Promise<void> {
    this.#isRetired = true;
    await abortProcesses(this.processes());
    await this.killNode();
  }

  /** Applies a JSON merge patch to a configuration file that the lab wrote. */
  async edit(patch: SettingMap): Promise<void> {
    const { value } = mergePatch(JSON.parse(await readFile(this.file, 'utf8')) as SettingMap, patch);
    await writeFile(this.file, JSON.stringify(value, null, 2));
  }

  log(): Promise<string> {
    return readFile(this.logFile, 'utf8').catch(() => '');
  }

  /** For guarded routes, unless the member's file sets a login of its own. */
  loginHeader(): Promise<Readonly<Record<string, string>>> {
    return derivedLoginHeader(this.file);
  }

  async api(path: string, { method = 'GET', body, timeoutMs = 30_000 }: ApiRequest = {}): Promise<ApiResponse> {
    const response = await fetch(`http://${this.host.controlAddress}:${this.apiPort}${path}`, {
      method,
      headers: await this.loginHeader(),
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await response.text();
    return { status: response.status, text, json: text.startsWith('{') ? (JSON.parse(text) as Row) : {} };
  }

  /** Runs the product's command-line client on this member's host. */
  ctl(...args: readonly string[]): Promise<RunResult> {
    return run([...this.host.enter, ...this.product.ctl(this.file, ...args)]);
  }

  /** Runs one statement on a new connection. */
  async sql(statement: string, values: readonly unknown[] = [], timeoutMs = 10_000): Promise<readonly Row[]> {
    const client = this.client(timeoutMs);
    try {
      await client.connect();
      return (await client.query<Row>(statement, [...values])).rows;
    } finally {
      await client.end().catch(() => undefined);
    }
  }

  async show(parameter: string): Promise<unknown> {
    return (await this.sql('select current_setting($1) as value', [parameter]))[0]?.['value'];
  }

  /** Returns undefined if the server does not respond. */
  async isStandby(): Promise<boolean | undefined> {
    const [row] = await this.sql('select pg_is_in_recovery() as standby').catch(() => []);
    return row === undefined ? undefined : row['standby'] === true;
  }

  /** An unconnected client. `timeoutMs` applies to each statement. */
  client(timeoutMs = 1_000): Client {
    return newClient(this.target, { query_timeout: timeoutMs });
  }
}
