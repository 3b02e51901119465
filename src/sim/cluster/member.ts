import type { Tags } from '../../core/model/cluster.ts';
import type { CallbackRole } from '../../core/model/callback.ts';
import type { Beat } from '../../core/model/leader-signs.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { ForgetRequest, PromiseRequest } from '../../ports/peers.ts';
import type { PromiseGiven } from '../../ports/promises.ts';
import type { StoreClient } from '../keystore/client.ts';
import type { Process } from '../time/process.ts';
import type { GuardProgram } from '../guard.ts';
import type { PgHost, PgServer } from '../database/world.ts';
import type { Machine } from '../time/machine.ts';
import type { WatchdogDevice } from '../watchdog.ts';
import type { PromiseDisk } from './promise-disk.ts';

/** A running agent, as seen by peers, operators, faults and checks. `Agent` implements and documents it. */
export interface MemberAgent {
  readonly process: Process;
  readonly store: StoreClient;
  readonly lastTold: CallbackRole | undefined;
  snapshot(): Snapshot | undefined;
  shutdown(): void;
  upgrade(): void;
  promise(request: PromiseRequest): Promise<PromiseGiven>;
  forget(request: ForgetRequest): void;
  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined;
  askForBootstrap(): void;
  askToReinitialize(how: { readonly force: boolean; readonly fromLeader: boolean }): void;
  askForRestart(afterMs: number | undefined, timeoutMs: number | undefined): void;
  takeRestartBack(): void;
  startedByHand(server: PgServer): void;
}

/** One member: its machine, what is on its disk, and what runs there now. */
export interface SimMember {
  readonly name: string;
  readonly machine: Machine;
  readonly host: PgHost;
  readonly promises: PromiseDisk;
  guard: GuardProgram;
  readonly watchdog: WatchdogDevice;
  agent: MemberAgent | undefined;
  /** As its local file has them. */
  tags: Tags;
  /** Its tag `replicatefrom`. */
  upstream: string | undefined;
}

export function tagsOf({ tags, upstream }: SimMember): Tags {
  return upstream === undefined ? tags : { ...tags, replicatefrom: upstream };
}
