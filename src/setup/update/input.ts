// What the plan of an update is made from.
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import type { ObservedHost } from '../observe/facts.ts';
import type { PackageFile } from '../observe/read-package.ts';
import type { Health } from './host-verdict.ts';
import type { Machine } from './machine.ts';
import type { Software } from './observe.ts';
import type { Program } from './packages.ts';

export interface UpdateHost extends ObservedHost {
  readonly software: Software;
  /** With this, the update covers all packages, and restarts or reboots what uses them. */
  readonly machine?: Machine | undefined;
}

export interface UpdateInput {
  readonly spec: ClusterSpec;
  readonly hosts: readonly UpdateHost[];
  readonly health: Health;
  readonly programs: readonly Program[];
  /** They take the place of the Kornak packages in apt's repositories. */
  readonly files: readonly PackageFile[];
  /** Those of the machine that runs the update. */
  readonly ownAddresses: readonly string[];
  readonly reboot: boolean;
  readonly allowDowntime: boolean;
}
