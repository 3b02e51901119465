import type { Tags } from '../../src/core/model/cluster.ts';
import type { CallbackRole } from '../../src/core/model/callback.ts';
import type { Beat } from '../../src/core/model/leader-signs.ts';
import type { Snapshot } from '../../src/core/model/snapshot.ts';
import type { ForgetRequest, GrantRequest } from '../../src/ports/peers.ts';
import type { GrantGiven } from '../../src/ports/grants.ts';
import type { StoreClient } from '../keystore/client.ts';
import type { Process } from '../time/process.ts';
import type { GuardProgram } from '../guard.ts';
import type { PgHost, PgServer } from '../database/world.ts';
import type { Machine } from '../time/machine.ts';
import type { WatchdogDevice } from '../watchdog.ts';
import type { GrantDisk } from './grant-disk.ts';

/** A running agent, as seen by peers, operators, faults and checks. `Agent` implements and documents it. */
export interface MemberAgent {
  readonly process: Process;
  readonly store: StoreClient;
  readonly lastReported: CallbackRole | undefined;
  snapshot(): Snapshot | undefined;
  shutdown(): void;
  upgrade(): void;
  grant(request: GrantRequest): Promise<GrantGiven>;
  forget(request: ForgetRequest): void;
  heartbeat(listener: (beat: Beat | undefined) => void): (() => void) | undefined;
  askForBootstrap(): void;
  askToReinitialize(how: { readonly force: boolean; readonly fromLeader: boolean }): void;
  askForRestart(afterMs: number | undefined, timeoutMs: number | undefined): void;
  cancelRestart(): void;
  startedByHand(server: PgServer): void;
}

/** One member: its machine, its disk and its running processes. */
export interface SimMember {
  readonly name: string;
  readonly machine: Machine;
  readonly host: PgHost;
  readonly grants: GrantDisk;
  guard: GuardProgram;
  readonly watchdog: WatchdogDevice;
  agent: MemberAgent | undefined;
  /** The tags in its local configuration file. */
  tags: Tags;
  /** Its `replicatefrom` tag. */
  upstream: string | undefined;
  /** A server that no agent has configured. */
  unmanagedPid?: number;
  /** Its file names this prefix in etcd, instead of the cluster's. */
  wrongPrefix?: string | undefined;
  /** Its file requires a watchdog, and the device is missing. */
  lacksWatchdog?: boolean;
}

export function tagsOf({ tags, upstream }: SimMember): Tags {
  return upstream === undefined ? tags : { ...tags, replicatefrom: upstream };
}
