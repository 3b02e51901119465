import type { MemberRow } from './member-rows.ts';

/**
 * Orders the leader first, then the replicas depth first by `replicatefrom`. Members that form a cycle are placed
 * below the leader.
 */
export function asTree(rows: readonly MemberRow[], leader: string | undefined): readonly MemberRow[] {
  const replicas = rows.filter(({ Member }) => Member !== leader);
  const left = new Set(replicas);
  const upstream = ({ Tags }: MemberRow): MemberRow | undefined =>
    replicas.find(({ Member }) => Member === Tags['replicatefrom']);
  const branch = (row: MemberRow, indent: string): readonly MemberRow[] => {
    if (!left.delete(row)) return [];
    const below = replicas.filter((other) => upstream(other) === row);
    return [{ ...row, Member: `${indent}+ ${row.Member}` }, ...below.flatMap((each) => branch(each, `${indent}  `))];
  };
  const tops = [...replicas.filter((row) => upstream(row) === undefined), ...replicas];
  return [...rows.filter(({ Member }) => Member === leader), ...tops.flatMap((row) => branch(row, ''))];
}
