import type { Observation } from '../../src/core/model/observation.ts';
import type { Decision } from '../../src/core/model/plan.ts';
import type { Memory } from '../../src/core/model/memory.ts';
import type { Guard } from '../../src/ports/guard.ts';
import type { Peers, GrantRequest } from '../../src/ports/peers.ts';
import type { Postgres } from '../../src/ports/postgres.ts';
import type { GrantFile, GrantGiven } from '../../src/ports/grants.ts';
import type { Store } from '../../src/ports/store.ts';
import type { Options } from '../options.ts';
import type { Process } from '../time/process.ts';

export type Decide = (observation: Observation, memory: Memory) => Decision;

export type GiveGrant = (request: GrantRequest) => Promise<GrantGiven>;

/** Removes one safety mechanism by altering an adapter, or the input or output of the core. */
export interface Mutant {
  readonly name: string;
  /** The mechanism that is removed. */
  readonly without: string;
  /** Makes the faults that the mechanism protects against more frequent. */
  readonly options?: (options: Options) => Options;
  /** Unfinished jobs leave no marker beside the data directory. */
  readonly marksNoWork?: true;
  /** An agent that finds no cluster in etcd does not ask its standby's upstream. */
  readonly ignoresUpstream?: true;
  /** The clock used for deadlines stops while the machine is frozen. */
  readonly clock?: 'stops-asleep';
  /** How long the guard takes to check its deadline after it resumes. */
  readonly guardAwakeMs?: number;
  readonly store?: (store: Store, process: Process) => Store;
  readonly guard?: (guard: Guard) => Guard;
  readonly postgres?: (postgres: Postgres, process: Process) => Postgres;
  readonly peers?: (peers: Peers) => Peers;
  readonly grantFile?: (file: GrantFile, process: Process) => GrantFile;
  /** Wraps the handler of failsafe requests. */
  readonly grant?: (give: GiveGrant) => GiveGrant;
  /** Called once for each agent. */
  readonly decide?: (decide: Decide) => Decide;
}
