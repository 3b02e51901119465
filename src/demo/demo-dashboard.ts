// The demo's dashboard. kornakctl serves it, so it keeps its address whichever member is killed.
import { rmSync } from 'node:fs';
import { KORNAK } from '../local/cluster/product.ts';
import { launch, type Program } from '../local/process/launch.ts';
import { holdsWithin } from '../local/wait.ts';
import { lastLinesOf } from './file-tail.ts';
import type { DashboardLogin } from './picture.ts';

export interface DemoDashboardOptions {
  readonly configFile: string;
  readonly endpointsFile: string;
  readonly logFile: string;
  readonly onStart: (program: Program) => void;
  readonly report: (text: string) => void;
}

const READY_WITHIN_MS = 20_000;
const LOG_LINES = 10;
const ANNOUNCEMENT = /(?<url>http:\S+)\nLog in as (?<user>\S+) with the password (?<password>\S+)/;

export class DemoDashboard {
  readonly #options: DemoDashboardOptions;
  #program: Program | undefined;
  #login: DashboardLogin | undefined;

  constructor(options: DemoDashboardOptions) {
    this.#options = options;
  }

  /** Undefined unless the dashboard is running. */
  get login(): DashboardLogin | undefined {
    return this.#program?.exitCode === undefined ? this.#login : undefined;
  }

  /** The demo goes on if the dashboard does not start. */
  async start(signal: AbortSignal): Promise<void> {
    const { configFile, endpointsFile, logFile, onStart, report } = this.#options;
    // The log of a kept cluster has the login of an earlier run.
    rmSync(logFile, { force: true });
    const command = KORNAK.ctl(configFile, 'dashboard', '--operator', '--port', '0', '--endpoints-file', endpointsFile);
    const program = launch({ command, logFile, orphanSignal: 'KILL' });
    this.#program = program;
    onStart(program);
    const output = (): string => lastLinesOf(logFile, LOG_LINES).join('\n');
    await holdsWithin(
      () => signal.aborted || program.exitCode !== undefined || ANNOUNCEMENT.test(output()),
      READY_WITHIN_MS,
    );
    const { url, user = '', password = '' } = ANNOUNCEMENT.exec(output())?.groups ?? {};
    if (url !== undefined) this.#login = { url, user, password };
    else if (!signal.aborted)
      report(`the dashboard did not start (${output().split('\n')[0] || 'it printed nothing'})`);
  }

  /** It has no state to save. */
  async stop(): Promise<void> {
    this.#program?.signal('SIGKILL');
    await this.#program?.ended;
  }
}
