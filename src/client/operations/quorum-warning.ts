// In quorum mode, being in /sync does not prove that a replica has every acknowledged commit.
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import type { Warning } from '../../errors/problem.ts';

/** For a manual failover. A leader that is still there hands over with all of its WAL. */
export function quorumWarnings({ leader, members, sync }: ClusterView, candidate: Member): readonly Warning[] {
  const { voters, quorum } = sync.value;
  const names = voters.map((name) => name.toLowerCase());
  if (leader !== undefined || !names.includes(candidate.name.toLowerCase())) return [];
  const received = ({ data }: Member): bigint => data.receiveLsn ?? data.xlogLocation ?? 0n;
  const covered = members
    .filter(
      (member) => member === candidate || (member.data.state === 'running' && received(member) <= received(candidate)),
    )
    .map(({ name }) => name.toLowerCase());
  const others = voters.filter((name) => !covered.includes(name.toLowerCase()));
  if (voters.length - others.length > quorum) return [];
  return [
    {
      message: `${others.join(' or ')} may have acknowledged commits that ${candidate.name} lacks, and this failover would lose them.`,
      hint: 'run "kornakctl recover --plan" to see which member must return for a failover without loss',
    },
  ];
}
