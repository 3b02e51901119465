// In quorum mode, being in /sync does not prove that a replica has every acknowledged commit.
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import type { Warning } from '../../errors/problem.ts';

/** For a manual failover. The keys of a dead leader and of a dead replica remain for a while, so they do not show that either will take part. */
export function quorumWarnings({ leader, sync }: ClusterView, candidate: Member): readonly Warning[] {
  const { voters, quorum } = sync.value;
  const others = voters.filter((name) => name.toLowerCase() !== candidate.name.toLowerCase());
  if (quorum === 0 || others.length === voters.length) return [];
  const condition = leader === undefined ? '' : ` if ${leader.name} has failed, and`;
  return [
    {
      message: `${others.join(' or ')} may have acknowledged commits that ${candidate.name} lacks. This failover loses them${condition} if that member cannot vote.`,
      hint: 'run "kornakctl recover --plan" to see which member must return for a failover without loss; if that member is still starting, the failover waits for it',
    },
  ];
}
