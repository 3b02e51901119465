// A lab member under a supervisor, and what the demo's user has done to it.
import { dirname } from 'node:path';
import { Member } from '../local/cluster/member.ts';
import { SUPERVISE } from '../local/cluster/member-processes.ts';
import type { Program } from '../local/process/launch.ts';
import { signalAll } from '../local/process/processes.ts';
import type { MemberPlace } from './member-file.ts';

/** A member that was killed or frozen on purpose is not expected to stream. */
export type Harm = 'none' | 'killed' | 'frozen';

export interface DemoMemberOptions {
  readonly place: MemberPlace;
  readonly configFile: string;
  readonly logFile: string;
  readonly superuserPassword: string;
  readonly onStart: (program: Program) => void;
  /** Called when the supervisor exits unexpectedly. */
  readonly onEnd: (how: string) => void;
}

/** The only overrides that reach the agents. They select the PostgreSQL version. */
const BIN_DIR_VARIABLES = ['PATRONI_POSTGRESQL_BIN_DIR', 'KORNAK_POSTGRESQL_BIN_DIR'];

export class DemoMember {
  readonly place: MemberPlace;
  readonly node: Member;
  #harm: Harm = 'none';
  #isStopping = false;

  constructor({ place, configFile, logFile, superuserPassword, onStart, onEnd }: DemoMemberOptions) {
    this.place = place;
    this.node = new Member({
      name: place.name,
      dir: dirname(place.dataDir),
      port: place.ports.postgres,
      apiPort: place.ports.restapi,
      file: configFile,
      logFile,
      superuserPassword,
      env: Object.fromEntries(BIN_DIR_VARIABLES.map((name) => [name, process.env[name]])),
      onStart: (program) => {
        onStart(program);
        void program.ended.then((how) => (this.#harm === 'none' && !this.#isStopping ? onEnd(how) : undefined));
      },
    });
  }

  get name(): string {
    return this.place.name;
  }

  get harm(): Harm {
    return this.#harm;
  }

  get agentEnded(): boolean {
    return this.node.exitCode !== undefined;
  }

  start(): void {
    this.node.start([SUPERVISE]);
  }

  async killNode(): Promise<void> {
    this.#harm = 'killed';
    await this.node.killNode();
  }

  /** The supervisor restarts the agent, so the member is still expected to stream. */
  killAgent(): void {
    const { agent, jobs } = this.node.processes();
    signalAll([...agent, ...jobs], 'SIGKILL');
  }

  async freeze(): Promise<void> {
    this.#harm = 'frozen';
    await this.node.freeze();
  }

  /** Undoes `killNode` or `freeze`. */
  async restore(): Promise<void> {
    const harm = this.#harm;
    this.#harm = 'none';
    if (harm === 'frozen') await this.node.thaw();
    if (harm === 'killed') this.start();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.node.shutDown();
  }
}
