import type { DiskFaultKind } from '../database/disk.ts';
import { beginFault, endFault } from '../database/disk-fault.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { FaultKind } from './kinds.ts';
import type { PgServer } from '../database/world.ts';

interface FaultContext {
  readonly cluster: Cluster;
  readonly victim: SimMember;
}

type Undo = (() => void) | undefined;

type HealthFault = Extract<
  FaultKind,
  'postgres-hang' | 'postmaster-hang' | 'postmaster-kill' | 'disk-stall' | 'disk-read-only' | 'disk-full'
>;

/** Faults that leave a server or a disk present but unusable. */
export const HEALTH_STRIKES: Readonly<Record<HealthFault, (context: FaultContext) => Undo>> = {
  'postgres-hang': ({ cluster, victim }) => {
    const { server } = victim.host;
    server?.process.stop();
    const recover = makeUnresponsive(server, cluster.agenda.nowMs);
    return () => {
      recover();
      server?.process.continue();
    };
  },
  'postmaster-hang': ({ cluster, victim }) => makeUnresponsive(victim.host.server, cluster.agenda.nowMs),
  'postmaster-kill': ({ victim }) => {
    victim.host.server?.orphan();
    return undefined;
  },
  'disk-stall': (context) => breakDisk(context, 'stalled'),
  'disk-read-only': (context) => breakDisk(context, 'readOnly'),
  'disk-full': (context) => breakDisk(context, 'full'),
};

/** The postmaster stops accepting connections. Existing sessions continue. */
function makeUnresponsive(server: PgServer | undefined, nowMs: number): () => void {
  if (server === undefined || server.unresponsiveSinceMs !== undefined) return () => undefined;
  server.unresponsiveSinceMs = nowMs;
  return () => {
    if (server.host.orphans !== server) server.unresponsiveSinceMs = undefined;
  };
}

function breakDisk({ cluster, victim }: FaultContext, kind: DiskFaultKind): Undo {
  const { disk } = victim.host;
  if (disk.fault !== undefined) return undefined;
  beginFault(disk, { kind, sinceMs: cluster.agenda.nowMs });
  return () => endFault(disk);
}
