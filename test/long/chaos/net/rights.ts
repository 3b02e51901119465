import { execFileSync } from 'node:child_process';
import { loopDisksRefused } from '../../../../lab/faults/loop-disk.ts';
import { canFakeTime } from '../../../../lab/faults/machine.ts';
import { namespacesMissing } from '../../../../lab/network/namespaces.ts';
import { cgroupRoot } from '../../../../lab/process/process-group.ts';

const PROGRAMS = ['ip', 'nft', 'nsenter', 'setpriv', 'ss', 'etcd', 'mkfs.ext4', 'e2fsck', 'findmnt'] as const;

/** The reason why separate hosts cannot be simulated here, or undefined if they can. */
export function netRefused(): string | undefined {
  if (process.getuid?.() !== 0) return 'network namespaces, mounts and cgroups need root';
  const absent = PROGRAMS.filter((name) => !succeeds('which', name));
  if (absent.length > 0) return `not installed: ${absent.join(', ')}`;
  if (!succeeds('id', 'postgres')) return 'there is no account postgres for the agents to run as';
  if (!canFakeTime()) return 'not installed: libfaketime';
  return namespacesMissing() ?? loopDisksRefused();
}

/** Faults that are simulated differently on this machine. */
export function netLimits(): readonly string[] {
  return cgroupRoot() === undefined
    ? ['cgroups cannot be made: hosts freeze by a signal to each of their processes']
    : [];
}

function succeeds(program: string, ...args: readonly string[]): boolean {
  try {
    execFileSync(program, args, { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}
