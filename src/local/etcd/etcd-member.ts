import type { Host } from '../network/host.ts';
import { launch, type Program } from '../process/launch.ts';

export interface EtcdMemberOptions {
  readonly host: Host;
  /** The client URL for agents. */
  readonly endpoint: string;
  /** The client URL for the lab. */
  readonly controlEndpoint: string;
  /** Without the leading dashes. */
  readonly flags: Readonly<Record<string, string>>;
  readonly logFile: string;
  /** Where etcd keeps the sockets of its `unix://` URLs. */
  readonly socketDir?: string | undefined;
  readonly onStart?: ((program: Program) => void) | undefined;
}

const REQUEST_TIMEOUT_MS = 2_000;

export class EtcdMember {
  readonly endpoint: string;
  readonly controlEndpoint: string;
  readonly logFile: string;
  readonly #options: EtcdMemberOptions;
  #program: Program | undefined;

  constructor(options: EtcdMemberOptions) {
    this.endpoint = options.endpoint;
    this.controlEndpoint = options.controlEndpoint;
    this.logFile = options.logFile;
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#program !== undefined && this.#program.exitCode === undefined;
  }

  /** Starts it with the data it had. Does nothing if it is running. */
  start(): void {
    if (this.isRunning) return;
    const { host, flags, logFile, socketDir = '/', onStart } = this.#options;
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    this.#program = launch({
      command: [...host.launchPrefix, 'env', '--chdir', socketDir, 'etcd', ...args],
      logFile,
      orphanSignal: 'KILL',
    });
    onStart?.(this.#program);
  }

  /** Like a paused machine: connections are accepted but never answered. */
  freeze(): void {
    this.#program?.signal('SIGSTOP');
  }

  thaw(): void {
    this.#program?.signal('SIGCONT');
  }

  /** Sends SIGKILL and waits for the exit. What etcd has acknowledged is already on disk. */
  async kill(): Promise<void> {
    this.#program?.signal('SIGKILL');
    await this.#program?.ended;
  }

  /** Calls the JSON gateway, such as `kv/range`. Returns undefined on any failure. */
  async request<T>(path: string, body: unknown): Promise<T | undefined> {
    try {
      const response = await this.#post(path, body, REQUEST_TIMEOUT_MS);
      const text = await response.text();
      return response.ok ? (JSON.parse(text) as T) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Returns what a streaming call sends within `forMs`. */
  async stream(path: string, body: unknown, forMs: number): Promise<string> {
    const chunks: Uint8Array[] = [];
    try {
      const response = await this.#post(path, body, forMs);
      for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) chunks.push(chunk);
    } catch {
      // The timeout is how the stream ends.
    }
    return Buffer.concat(chunks).toString();
  }

  #post(path: string, body: unknown, timeoutMs: number): Promise<Response> {
    const init = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(timeoutMs) };
    return fetch(`${this.controlEndpoint}/v3/${path}`, init);
  }
}
