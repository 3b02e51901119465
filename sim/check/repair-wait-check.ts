// Check A15: in the default mode, one fault in a healthy cluster never makes commits wait for a rewind or a clone.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { contains } from '../database/wal.ts';
import type { PgServer } from '../database/world.ts';

const POLL_MS = 20;

function isBeingRepaired({ host: { disk } }: SimMember): boolean {
  return disk.unfinished === 'rewind' || disk.unfinished === 'clone';
}

/** It can confirm the primary's commits with the data that it has. The bad machine must show that by streaming. */
function canConfirm(member: SimMember, primary: PgServer, victim: SimMember): boolean {
  const { server, disk } = member.host;
  if (isBeingRepaired(member) || disk.files === undefined) return false;
  if (member === victim && server?.receiver?.status !== 'streaming') return false;
  return contains(primary.log(), disk.files.log);
}

export function watchRepairs(cluster: Cluster, victim: SimMember): void {
  const { agenda, checker, members } = cluster;
  const primary = cluster.leader()?.host.server;
  const repaired = members.find((member) => isBeingRepaired(member));
  if (primary?.role === 'primary' && repaired !== undefined) {
    const standbys = members.filter(({ host }) => host !== primary.host);
    if (!standbys.some((member) => canConfirm(member, primary, victim)))
      checker.fail('A15', `commits wait for the ${repaired.host.disk.unfinished} of ${repaired.name}`);
  }
  agenda.after(POLL_MS, () => watchRepairs(cluster, victim));
}
