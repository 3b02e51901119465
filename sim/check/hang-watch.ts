import type { Cluster } from '../cluster/cluster.ts';
import { isStalled } from '../database/disk-fault.ts';

const POLL_MS = 1000;

/** Checks I8 during a fault: a leader with a stalled disk is replaced within `hangsMsMax` if healthy replicas exist. */
export function watchHangs(cluster: Cluster, hangsMsMax: number): void {
  let since: { readonly name: string; readonly atMs: number } | undefined;
  const look = (): void => {
    const leader = cluster.leader();
    const { agenda } = cluster;
    const isHanging = leader !== undefined && isStalled(leader.host.disk) && hasOther(cluster, leader.name);
    since = isHanging ? (since?.name === leader.name ? since : { name: leader.name, atMs: agenda.nowMs }) : undefined;
    if (since !== undefined && agenda.nowMs - since.atMs > hangsMsMax)
      cluster.checker.fail(
        'I8',
        `${since.name} is still the leader although its disk has been stalled for ${hangsMsMax / 1000} s`,
      );
    agenda.after(POLL_MS, look);
  };
  look();
}

/** Enough replicas with healthy disks are streaming to elect one of them. */
function hasOther({ ledger, members }: Cluster, leader: string): boolean {
  const healthy = members.filter(
    ({ name, host }) =>
      name !== leader && host.disk.fault === undefined && host.server?.receiver?.status === 'streaming',
  );
  const { voters, quorum } = ledger.sync;
  return ledger.isSynchronous
    ? healthy.filter(({ name }) => voters.includes(name)).length > quorum
    : healthy.length > 0;
}
