import type { ClusterFiles } from './disk.ts';
import type { PgWorld } from './world.ts';

/** How long the recovery of these files takes after a crash. */
export function crashRecoveryMs({ log, checkpoint }: ClusterFiles, { chance, behavior }: PgWorld): number {
  const { recoveryMsMax, recoveryBytesPerMs = Infinity } = behavior;
  return chance.between(100, recoveryMsMax) + (log.lsn - checkpoint.lsn) / recoveryBytesPerMs;
}
