// Whether the machines could acknowledge commits without an operator. It looks at their true state, and uses none of the rules.
import { isNeverSync } from '../../src/core/model/sync-tags.ts';
import { isNeverLeader } from '../../src/core/model/tags.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { heldBy } from '../database/disk.ts';

/** Its agent runs and reaches etcd. */
export function isPresent({ network }: Cluster, { name, agent }: SimMember): boolean {
  return agent?.process.canRun() === true && network.isOpen(name, 'store') && network.isOpen('store', name);
}

/** Nothing on its machine keeps a server from working. */
export function isSound(cluster: Cluster, member: SimMember): boolean {
  const { disk, server } = member.host;
  const isServerSound = server === undefined || (server.process.canRun() && server.rejection === undefined);
  return isPresent(cluster, member) && disk.fault === undefined && disk.defects.size === 0 && isServerSound;
}

/** PostgreSQL can start on its data. A directory that is known to hold another copy does not count. */
export function canStart(cluster: Cluster, member: SimMember): boolean {
  const { disk } = member.host;
  const isComplete = heldBy(disk) !== undefined && disk.files?.isIncomplete !== true;
  return isSound(cluster, member) && isComplete && disk.lostFiles?.isReplaced !== true;
}

/** /sync proves that it has every acknowledged commit: it is the last leader, or enough members of /sync can vote. */
function couldLead(cluster: Cluster, member: SimMember): boolean {
  const { ledger, members, checker } = cluster;
  const { leader, voters, quorum } = ledger.sync;
  const { files, lostFiles } = member.host.disk;
  const able = members.filter((each) => [leader, ...voters].includes(each.name) && canStart(cluster, each));
  if (files === undefined || !able.includes(member) || isNeverLeader(member.tags)) return false;
  // An absent member may be able to take over with the files that this one has lost.
  if (lostFiles !== undefined && !members.every((each) => isPresent(cluster, each))) return false;
  return checker.hasAllCommits(files.log) && (member.name === leader || able.length > quorum);
}

/** A standby that must be cloned counts, unless its clone is slow or the primary is no source. */
export function couldConfirm(cluster: Cluster, primary: SimMember, member: SimMember): boolean {
  if (member === primary || !isSound(cluster, member) || isNeverSync(member.tags)) return false;
  const mayClone = member.host.disk.slowCloneMs === undefined && primary.host.disk.lostFiles === undefined;
  return mayClone || canStart(cluster, member);
}

/** The member that could serve, if there is one. */
export function possiblePrimary(cluster: Cluster): SimMember | undefined {
  const { members, options } = cluster;
  return members.find(
    (member) =>
      couldLead(cluster, member) && (!options.isStrict || members.some((each) => couldConfirm(cluster, member, each))),
  );
}
