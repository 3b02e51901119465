import type { Keys } from '../../src/core/layout/keys.ts';
import type { Checker } from '../check/checker.ts';
import type { Ledger } from '../check/ledger.ts';
import type { PgWorld } from '../database/world.ts';
import type { GuardProgram } from '../guard.ts';
import type { StoreServer } from '../keystore/server.ts';
import type { Mutant } from '../mutant/mutant.ts';
import type { Network } from '../network.ts';
import type { Options } from '../options.ts';
import type { Agenda } from '../time/agenda.ts';
import type { Settler } from '../time/settler.ts';
import type { Trace } from '../time/trace.ts';
import type { SimMember } from './member.ts';

/** The part of the cluster that its components may use. `Cluster` implements and documents it. */
export interface ClusterContext {
  readonly options: Options;
  readonly mutant: Mutant | undefined;
  readonly agenda: Agenda;
  readonly settler: Settler;
  readonly trace: Trace;
  readonly network: Network;
  readonly store: StoreServer;
  readonly keys: Keys;
  readonly world: PgWorld;
  readonly members: readonly SimMember[];
  readonly operator: { isPaused(): boolean };
  readonly ledger: Ledger;
  readonly checker: Checker;
  readonly rules: Map<string, number>;
  readonly situations: Map<string, number>;
  readonly undecided: Set<string>;
  unknownOutcomes: number;
  leader(): SimMember | undefined;
  guardOf(member: SimMember): GuardProgram;
  isWatchdogBroken(member: SimMember): boolean;
  lostAnswerRate(): number;
  newSystemId(): string;
  startAgent(member: SimMember): void;
}
